// Tests which toolchain ./dev chooses, and what it installs and runs, with fake package managers.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

// By default, the system is Debian with sudo, and has a sufficient GCC and CMake in the PATH. It
// has no package installed, and apt offers all. The file "missing" names the only package that is
// not installed, and "unoffered" a package that apt lacks.
class DevTest : public ::testing::Test {
 protected:
  DevTest() {
    std::filesystem::copy_file(KVORUM_SOURCE_DIR "/dev", dir_.path() + "/dev");
    std::filesystem::create_directory_symlink(KVORUM_SOURCE_DIR "/cmake", dir_.path() + "/cmake");
    // The PATH of ./dev has only these programs of the host.
    EXPECT_EQ(Shell("mkdir bin && ln -s $(type -P bash cat chmod cmp cp cut dirname env flock grep "
                    "head ln mkdir mv nproc printenv rm sed sort tr) bin"),
              "");
    Write("os-release", "ID=debian");
    Write("missing", "");
    Write("unoffered", "nothing");
    Fake("bin/sudo", R"([[ $1 == -n ]] || exec "$@")");
    Fake("bin/apt-get",
         R"([[ $* != *SourceList=/dev/null* ]] || { [[ $* != *$(<missing)* ]]; exit; }
        [[ $* != *$(<unoffered)* ]] || { echo " Depends: $(<unoffered) but it is not"; exit 100; }
        echo "apt-get $* ")");
    FakeGcc("bin/c++", "16.1.0");
    FakeCMake("4.4.0");
    Fake("bin/npm", R"(echo "npm $*")");
    Fake("bin/sleep", "exit 1");  // Ends the wait for the server before its first connection.
  }
  void Write(const std::string& name, const std::string& text) const {
    const std::filesystem::path path = dir_.path() + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::filesystem::remove(path);  // A write would follow a link to one of the host's programs.
    std::ofstream(path) << text << "\n";
  }
  void Fake(const std::string& name, const std::string& script) const {
    Write(name, "#!/usr/bin/env bash\n" + script);
    std::filesystem::permissions(dir_.path() + "/" + name, std::filesystem::perms::owner_all);
  }
  void FakeGcc(const std::string& name, const std::string& version) const {
    Fake(name, "version=" + version + R"(
        if [[ $1 == -dumpfullversion ]]; then echo $version; else echo /gcc/$version/a.a; fi)");
  }
  void FakeCMake(const std::string& version,
                 const std::string& script = R"(echo "cmake $* with $CC and $CXX")") const {
    Fake("bin/cmake",
         "if [[ $1 == --version ]]; then echo cmake version " + version + "; exit; fi\n" + script);
  }
  // Creates environments with a CMake and a GCC that print their arguments.
  void FakeCondaWithTools() const {
    Fake("tool", R"(echo "private ${0##*/} $* with $CXX")");
    Fake("bin/micromamba", R"(echo "micromamba $* " && mkdir -p "$5"/{bin,lib}
        for name in cmake ctest "$HOSTTYPE-conda-linux-gnu-g++"; do cp tool "$5/bin/$name"; done)");
  }
  void FakeConda(const std::string& name, const std::string& condition = "true") const {
    Fake("bin/" + name, condition + R"( && echo "${0##*/} $* " && mkdir -p build/toolchain/bin &&
        cp bin/c++ build/toolchain/bin/g++)");
  }
  // Returns all output of the script.
  std::string Shell(const std::string& script) const {
    return RunCommand({"env", "--chdir=" + dir_.path(), "bash", "-c", "exec 2>&1; " + script}, {})
        .out;
  }
  // Runs ./dev as a user other than root. bash takes EUID from the environment.
  std::string Dev(const std::string& command, const std::string& variables = "") const {
    return Shell("env -i EUID=1000 PATH=$PWD/bin KVORUM_OS_RELEASE=$PWD/os-release " + variables +
                 " ./dev " + command + " </dev/null");
  }

  ScratchDir dir_;
};

TEST_F(DevTest, GivesAptTheAlternativesAndTheOldestVersions) {
  Write("os-release", "ID=linuxmint\nID_LIKE='ubuntu debian'");
  EXPECT_THAT(Dev("build"),
              AllOf(HasSubstr(" libboost-dev (>= 1.81) | libboost1.83-dev (>= 1.81) | "),
                    HasSubstr(" ccache mold "), Not(HasSubstr(" - ")),
                    Not(HasSubstr("apt-get update")), HasSubstr("cmake --build")));
}

TEST_F(DevTest, UpInstallsNothingForTests) {
  EXPECT_THAT(Dev("up"), AllOf(HasSubstr(" librocksdb-dev "), HasSubstr(" esbuild "),
                               Not(HasSubstr("gtest")), Not(HasSubstr("btrfs"))));
}

TEST_F(DevTest, NeedsNoRootIfNothingIsMissing) {
  Fake("bin/sudo", "exit 1");
  Write("missing", "nothing");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("cmake --build"), Not(HasSubstr("apt-get")),
                                  Not(HasSubstr("conda"))));
}

TEST_F(DevTest, RemovesNoPackageAndIgnoresAnUnrelatedBrokenOne) {
  const auto with_unconfigured = [this](const std::string& package) {
    Fake("bin/apt-get", "[[ $* == *--simulate* ]] && echo Conf " + package + " '(1)' || echo $*");
    return Dev("build");
  };
  EXPECT_THAT(with_unconfigured("zfs-dkms"), Not(HasSubstr("satisfy")));
  EXPECT_THAT(with_unconfigured("mold"), HasSubstr("satisfy -y --no-remove"));
}

TEST_F(DevTest, UsesCondaForgeIfSudoIsRefused) {
  Fake("bin/sudo", "exit 1");
  FakeConda("micromamba");
  EXPECT_THAT(Dev("build"),
              AllOf(HasSubstr("micromamba create"), HasSubstr(" rocksdb="), HasSubstr("npm ci"),
                    HasSubstr("conda.cmake"), Not(HasSubstr("apt-get"))));
}

TEST_F(DevTest, UsesCondaForgeIfAptOffersOnlyAnOldVersion) {
  Write("unoffered", "librocksdb-dev (>= 7.8)");
  FakeConda("mamba");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("apt does not offer librocksdb-dev (>= 7.8)"),
                                  HasSubstr("apt-get update"), HasSubstr("mamba create")));
}

TEST_F(DevTest, PrefersASufficientGccInThePath) {
  FakeCondaWithTools();
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("/bin/cc and "), Not(HasSubstr("micromamba"))));

  FakeGcc("bin/c++", "12.2.0");
  FakeGcc("bin/g++-16", "16.2.0");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("/bin/gcc-16 and "), HasSubstr("/bin/g++-16\n"),
                                  Not(HasSubstr("micromamba"))));
  EXPECT_THAT(Dev("build", "CXX='env c++'"),
              AllOf(HasSubstr("=/gcc/12.2.0 "), HasSubstr(" and env c++\n")));
  EXPECT_THAT(Dev("build", "CXX=typo"),
              AllOf(HasSubstr("cannot run the compiler typo"), Not(HasSubstr("cmake --preset"))));
}

TEST_F(DevTest, TakesOnlyAMissingGccOrCMakeFromCondaForge) {
  FakeCondaWithTools();
  FakeGcc("bin/c++", "15.2.0");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr(" librocksdb-dev "), HasSubstr(" gxx_impl_linux-"),
                                  HasSubstr("-linux-gnu-g++\n"), Not(HasSubstr(" rocksdb=")),
                                  Not(HasSubstr(" cmake="))));
  EXPECT_EQ(Shell("for old in build/gcc-*/bin/*; do : >$old && touch -d 2000-01-01 $old; done"),
            "");
  EXPECT_THAT(Dev("build"), Not(HasSubstr("micromamba")));  // It only rewrites the wrappers.
  EXPECT_THAT(Shell("mv build/gcc-* moved && $PWD/moved/bin/*-g++ a.cc"),
              AllOf(HasSubstr("/moved/specs --sysroot=/ "), HasSubstr(" a.cc ")));

  FakeGcc("bin/c++", "17.1.0");
  FakeCMake("3.25.1");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr(" cmake=4.4 "), HasSubstr("private cmake --build"),
                                  Not(HasSubstr("gxx"))));
  EXPECT_THAT(Dev("build"),
              AllOf(HasSubstr("private cmake --build"), Not(HasSubstr("micromamba"))));
}

TEST_F(DevTest, NamesTheRequiredToolsIfCondaIsMissing) {
  EXPECT_EQ(Shell("rm bin/c++"), "");
  EXPECT_THAT(Dev("up"), AllOf(HasSubstr("requires GCC 16 and CMake 4.4"),
                               HasSubstr("install micromamba"), Not(HasSubstr("cmake --preset"))));
}

TEST_F(DevTest, SaysInTwoLinesWhatToInstallOnAnotherSystem) {
  Write("os-release", "ID=fedora");
  const std::string output = Dev("up");
  EXPECT_THAT(output, HasSubstr("install micromamba, mamba or conda"));
  EXPECT_EQ(std::ranges::count(output, '\n'), 2) << output;

  EXPECT_THAT(Dev("build", "KVORUM_TOOLCHAIN=system"),
              AllOf(HasSubstr("cmake --build"), Not(HasSubstr("conda"))));
}

TEST_F(DevTest, KeepsThePrivateToolchainAndAddsWhatIsMissing) {
  FakeConda("conda");
  Write("build/release/CMakeCache.txt", "");
  EXPECT_THAT(Dev("up", "KVORUM_TOOLCHAIN=conda"),
              AllOf(HasSubstr("conda create"), HasSubstr("--fresh"), Not(HasSubstr("gtest"))));

  Write("build/release/CMakeCache.txt",
        "KVORUM_GCC_DIR:STRING=/gcc/16.1.0\nKVORUM_TOOLCHAIN:STRING=conda");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("conda install"), HasSubstr(" gtest="),
                                  Not(HasSubstr("--fresh")), Not(HasSubstr("npm ci"))));
  EXPECT_THAT(Dev("up"), AllOf(HasSubstr("conda.cmake"), Not(HasSubstr("conda install"))));
  EXPECT_THAT(Shell("ln -s . link && cd link && env PATH=$PWD/bin ./dev up"),
              AllOf(HasSubstr("conda.cmake"), Not(HasSubstr("conda create"))));
  EXPECT_THAT(Dev("up", "KVORUM_TOOLCHAIN=apt"),
              AllOf(HasSubstr("--fresh"), Not(HasSubstr("conda"))));
}

TEST_F(DevTest, HidesAnActiveCondaEnvironmentUnlessTheToolchainIsSystem) {
  Write("env/conda-meta/history", "");
  Fake("env/bin/cmake", "echo the environment has built it");
  FakeCMake("4.4.0",
            R"(echo "<${CXX//*\/bin\/c++} ${CXXFLAGS:-} ${CMAKE_PREFIX_PATH:-} $LDFLAGS>")");
  FakeConda("micromamba");
  const std::string active =
      "PATH=$PWD/env/bin/:$PWD/bin CXX=x86_64-conda-linux-gnu-c++ CXXFLAGS=-I$PWD/env/include "
      "CMAKE_PREFIX_PATH=$PWD/env LDFLAGS=-L$PWD/environs KVORUM_TOOLCHAIN=";
  for (const std::string toolchain : {"apt", "conda"}) {
    EXPECT_THAT(Dev("build", active + toolchain),
                AllOf(HasSubstr("<   -L/"), Not(HasSubstr("the environment has built it"))));
  }
  EXPECT_THAT(Dev("build", active + "system"), HasSubstr("the environment has built it"));

  // With apt, the private toolchain may provide etcdctl, but nothing for the build.
  EXPECT_EQ(Shell("cp -r env/* build/toolchain && cp env/bin/cmake build/toolchain/bin/etcdctl"),
            "");
  EXPECT_THAT(Dev("build", "LDFLAGS=-s KVORUM_TOOLCHAIN=apt"),
              AllOf(HasSubstr("<   -s>"), Not(HasSubstr("the environment has built it"))));
}

TEST_F(DevTest, CMakeIgnoresOtherPrefixes) {
  Write("other/lib/cmake/decoy/decoyConfig.cmake", "");
  Write("project/CMakeLists.txt", R"(cmake_minimum_required(VERSION 4.4)
      project(probe NONE)
      find_package(decoy CONFIG QUIET)
      message(STATUS "by default: ${decoy_FOUND}")
      unset(decoy_DIR CACHE)
      include(../cmake/toolchain/own_libraries.cmake)
      find_package(decoy CONFIG QUIET)
      message(STATUS "with a toolchain: ${decoy_FOUND}"))");
  for (const std::string variable :
       {"PATH=$PWD/other/bin:$PATH", "CMAKE_PREFIX_PATH=$PWD/other", "decoy_ROOT=$PWD/other"}) {
    EXPECT_THAT(Shell(variable + " cmake --fresh -G Ninja -S project -B project/build"),
                AllOf(HasSubstr("by default: 1"), HasSubstr("with a toolchain: 0")));
  }
}

TEST_F(DevTest, CMakeIgnoresItsOwnPrefixBesideDebiansLibraries) {
  Write("other/lib/cmake/decoy/decoyConfig.cmake", "");
  Write("project/CMakeLists.txt", R"(cmake_minimum_required(VERSION 4.4)
      project(probe NONE)
      list(APPEND CMAKE_SYSTEM_PREFIX_PATH ${CMAKE_SOURCE_DIR}/../other)  # As CMake adds its own.
      include(../cmake/toolchain/own_libraries.cmake)
      find_package(decoy CONFIG QUIET)
      message(STATUS "found: ${decoy_FOUND}"))");
  const std::string configure = "cmake --fresh -G Ninja -S project -B out -DKVORUM_TOOLCHAIN=";
  EXPECT_THAT(Shell(configure + "conda"), HasSubstr("found: 1"));
  EXPECT_THAT(Shell(configure + "apt"), HasSubstr("found: 0"));
}

TEST_F(DevTest, DiscardsTheCacheOfAnotherToolchainOrCompiler) {
  Write("build/release/CMakeCache.txt", "KVORUM_TOOLCHAIN:STRING=system");
  EXPECT_THAT(Dev("build"), HasSubstr("--fresh"));
  Write("build/release/CMakeCache.txt",
        "KVORUM_GCC_DIR:STRING=/gcc/16.1.0\nKVORUM_TOOLCHAIN:STRING=apt");
  EXPECT_THAT(Dev("build"), AllOf(HasSubstr("-DKVORUM_TOOLCHAIN=apt"), Not(HasSubstr("--fresh"))));
  FakeGcc("bin/c++", "16.2.0");
  EXPECT_THAT(Dev("build"), HasSubstr("--fresh"));
}

TEST_F(DevTest, BuildsWithoutEtcdctl) {
  const auto builds = AllOf(HasSubstr("cannot install etcdctl"), HasSubstr("cmake --build"));
  Write("unoffered", "etcd-client");
  EXPECT_THAT(Dev("build"), AllOf(builds, HasSubstr("-DKVORUM_TOOLCHAIN=apt")));

  Write("os-release", "ID=rhel");
  FakeConda("micromamba", "[[ $* != *etcd=* ]]");
  EXPECT_THAT(Dev("build"), builds);
  EXPECT_THAT(Dev("demo"), builds);
}

TEST_F(DevTest, InstallsEtcdctlIfThatOfTheHostIsTooOld) {
  Fake("bin/etcdctl", "echo etcdctl version: 3.3.25");
  EXPECT_THAT(Dev("etcdctl"), HasSubstr(" etcd-client "));
  Fake("bin/etcdctl", "echo etcdctl version: 3.6.3");
  EXPECT_THAT(Dev("etcdctl"), Not(HasSubstr("apt-get")));
}

TEST_F(DevTest, RepeatsAFailedInstallationOfTheToolchain) {
  Write("os-release", "ID=arch");
  Fake("bin/micromamba", "mkdir -p build/toolchain && exit 1");
  EXPECT_THAT(Dev("up"), AllOf(HasSubstr("could not install"), Not(HasSubstr("cmake --preset"))));
  FakeConda("micromamba");
  EXPECT_THAT(Dev("up"), HasSubstr("micromamba create"));
}

TEST_F(DevTest, UpAddsTheConsoleAndAnAuditLogUnlessTheUserDecides) {
  Fake("build/release/kvorum", R"(echo "<$*>")");
  EXPECT_THAT(Dev("up"), HasSubstr("<--data-dir ./data --audit-log ./data/audit/audit.log>"));

  Write("build/release/features/console/bundle/console.js", "");
  EXPECT_THAT(Dev("up"), HasSubstr("audit.log --enable-console>"));
  EXPECT_THAT(Dev("up --data-dir=d"), HasSubstr("<--enable-console --data-dir=d>"));
  EXPECT_THAT(Dev("up --audit-log=a -enable-grpc-gateway=false"),
              HasSubstr("<--data-dir ./data --audit-log=a -enable-grpc-gateway=false>"));
  EXPECT_THAT(Dev("up --config-file c"), HasSubstr("<--config-file c>"));
}

TEST_F(DevTest, UpSaysWhereTheToolsAreOrHowToGetThem) {
  Fake("build/release/kvorum", "");
  EXPECT_THAT(Dev("up --config-file c"),
              AllOf(HasSubstr("./dev etcdctl installs"), HasSubstr("./dev kvorumctl builds")));
  Fake("bin/etcdctl", "");
  Fake("build/release/kvorumctl", "");
  EXPECT_THAT(Dev("up --config-file c"),
              AllOf(HasSubstr("/bin/etcdctl"), HasSubstr("/build/release/kvorumctl")));
}

TEST_F(DevTest, AToolThatIsBuiltPrintsOnlyItsOwnOutput) {
  Fake("build/release/kvorumctl", R"(echo "<$*>")");
  EXPECT_EQ(Dev("kvorumctl status -w json"), "<status -w json>\n");
}

TEST_F(DevTest, TestBuildsOnlyTheSelectedTests) {
  Write("missing", "nothing");
  Fake("bin/ctest", R"(echo "ctest $*"
      [[ $* == *-LE* ]] || printf '  Test   #7: a_test\n  Test #12: b_test\n')");
  EXPECT_THAT(Dev("test"),
              AllOf(HasSubstr("--target a_test b_test with "), HasSubstr("-L quick\n")));
  EXPECT_THAT(Dev("test --preset tsan"), HasSubstr("-L threads\n"));
  EXPECT_THAT(Dev("test --preset asan --all"), HasSubstr("-L unit\n"));

  EXPECT_THAT(Dev("test --all --preset asan"), HasSubstr("give --preset first"));

  Fake("bin/ctest", "");
  EXPECT_THAT(Dev("test -R typo"), AllOf(HasSubstr("no test matches"), Not(HasSubstr("--build"))));
}

TEST_F(DevTest, AMissingToolOfTheSlowTestsDoesNotChangeTheToolchain) {
  Fake("bin/sudo", "exit 1");
  Write("missing", "xfsprogs");
  Fake("bin/ctest", R"(echo "ctest $*"; echo '  Test #1: a_test')");
  EXPECT_THAT(Dev("test --all"), AllOf(HasSubstr("Assuming that"), HasSubstr("-L unit|e2e\n"),
                                       Not(HasSubstr("conda"))));
}

TEST_F(DevTest, InstallsABrowserUnlessOnlyTheConsolesUnitTestsRun) {
  Fake("build/nginx/usr/sbin/nginx", "");
  EXPECT_THAT(Dev("console test"), HasSubstr(" chromium "));
  EXPECT_THAT(Dev("console test unit browser"), HasSubstr(" chromium "));
  EXPECT_THAT(Dev("console test unit"), Not(HasSubstr(" chromium ")));
  EXPECT_THAT(Dev("console test unit treemap"), Not(HasSubstr(" chromium ")));
}

TEST_F(DevTest, CommandsThatRunAtTheSameTimeUnpackAPackageOnce) {
  Fake("bin/apt-get", R"([[ $1 == download ]] || exit 0
      echo "apt-get $*" && : >nginx_1.deb && /bin/sleep 1)");
  Fake("bin/tar", R"(mkdir -p "$3/usr/sbin" && cp "$0" "$3/$4")");
  Fake("bin/dpkg", "");
  auto other = std::async(std::launch::async, [&] { return Dev("console test browser"); });
  const std::string output = Dev("console test browser");
  EXPECT_THAT((std::vector{output, other.get()}),
              UnorderedElementsAre(HasSubstr("apt-get download"), Not(HasSubstr("apt-get"))));
  EXPECT_EQ(Shell("find build/nginx -type f"), "build/nginx/usr/sbin/nginx\n");
}

TEST_F(DevTest, NamesAToolThatAptDoesNotOffer) {
  Write("unoffered", "clang-format-22");
  EXPECT_THAT(Dev("fmt"), HasSubstr("apt does not offer clang-format-22"));
}

}  // namespace
}  // namespace kvorum::e2e
