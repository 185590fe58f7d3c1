// Tests which packages ./dev installs on each system, with fake apt and CMake commands.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class DevTest : public ::testing::Test {
 protected:
  DevTest() {
    std::filesystem::copy_file(KVORUM_SOURCE_DIR "/dev", dir_.path() + "/dev");
    std::filesystem::create_directory_symlink(KVORUM_SOURCE_DIR "/docs", dir_.path() + "/docs");
    Fake("dpkg-query", "exit 1");
    Fake("sudo", R"(exec "$@")");
    Fake("apt-cache", R"(case $* in *clang*) exit 100 ;; esac; echo "Package: $2")");
    Fake("apt-get", R"(echo "apt-get $*")");
    Fake("cmake", R"(echo "cmake $*")");
  }
  void Fake(const std::string& name, const std::string& script) const {
    const std::string path = dir_.path() + "/" + name;
    std::ofstream(path) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }
  // Runs ./dev on the system with this ID and VERSION_ID, and returns all of its output.
  std::string Dev(const std::string& id, const std::string& version, const std::string& command) {
    std::ofstream(dir_.path() + "/os-release") << "ID=" << id << "\nVERSION_ID=" << version << "\n";
    return RunCommand(
               {"env", "--chdir=" + dir_.path(), "bash", "-c",
                "PATH=$PWD:$PATH KVORUM_OS_RELEASE=$PWD/os-release ./dev " + command + " 2>&1"},
               {})
        .out;
  }

  ScratchDir dir_;
};

TEST_F(DevTest, InstallsThePackagesOfTheDebianRelease) {
  EXPECT_THAT(Dev("debian", "12", "build"),
              AllOf(HasSubstr("apt-get install"), HasSubstr(" libboost1.81-dev ")));
  EXPECT_THAT(Dev("debian", "13", "build"),
              AllOf(HasSubstr("apt-get install"), HasSubstr(" libboost1.83-dev ")));
}

TEST_F(DevTest, ListsRequirementsAndBuildsWithoutAptOnUnknownSystem) {
  EXPECT_THAT(Dev("ubuntu", "24.04", "build"),
              AllOf(HasSubstr("RocksDB"), HasSubstr("librocksdb-dev"), HasSubstr("cmake --build"),
                    Not(HasSubstr("apt-get"))));
}

TEST_F(DevTest, UpAddsTheConsoleAndAnAuditLogUnlessTheUserDecides) {
  std::filesystem::create_directories(dir_.path() + "/build/release/features/console/bundle");
  Fake("build/release/kvorum", R"(echo "<$*>")");
  Fake("curl", "exit 1");
  const auto up = [this](const std::string& flags) { return Dev("debian", "12", "up " + flags); };
  EXPECT_THAT(up(""), HasSubstr("<--data-dir ./data --audit-log ./data/audit/audit.log>"));

  Fake("build/release/features/console/bundle/console.js", "");
  EXPECT_THAT(up(""), HasSubstr("audit.log --enable-console>"));
  EXPECT_THAT(up("--data-dir=d"), HasSubstr("<--enable-console --data-dir=d>"));
  EXPECT_THAT(up("--audit-log=a -enable-grpc-gateway=false"),
              HasSubstr("<--data-dir ./data --audit-log=a -enable-grpc-gateway=false>"));
  EXPECT_THAT(up("--config-file c"), HasSubstr("<--config-file c>"));
}

TEST_F(DevTest, InstallsABrowserUnlessOnlyTheConsolesUnitTestsRun) {
  const auto test = [this](const std::string& suites) {
    return Dev("debian", "12", "console test " + suites);
  };
  EXPECT_THAT(test(""), HasSubstr(" chromium "));
  EXPECT_THAT(test("unit browser"), HasSubstr(" chromium "));
  EXPECT_THAT(test("unit"), Not(HasSubstr(" chromium ")));
  EXPECT_THAT(test("unit treemap"), Not(HasSubstr(" chromium ")));
}

TEST_F(DevTest, NamesPackageThatTheReleaseLacks) {
  EXPECT_THAT(Dev("debian", "13", "fmt"), AllOf(HasSubstr("needs the package clang-format-14"),
                                                Not(HasSubstr("apt-get install"))));
}

}  // namespace
}  // namespace kvorum::e2e
