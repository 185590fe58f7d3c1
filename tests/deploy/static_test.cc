// Tests the statically linked programs in a root directory without libraries. `./dev release` tests
// them further, as a cluster and on other systems.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

class StaticProgramTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (RunCommand({"unshare", "--mount", "true"}).exit_code != 0) {
      GTEST_SKIP() << "no permission to mount";
    }
    for (const char* directory : {"/dev", "/etc", "/proc", "/usr/lib/ssl"}) {
      std::filesystem::create_directories(root_.path() + directory);
    }
    for (const std::string program : {"/kvorum", "/kvorumctl", "/kvorumutl"}) {
      std::filesystem::copy_file(KVORUM_BINARY_DIR "/static" + program, root_.path() + program);
    }
  }

  void Write(const std::string& path, const std::string& text) {
    std::ofstream(root_.path() + path) << text;
  }

  // Returns a command that runs `command` in the root directory, with the same process ID.
  std::vector<std::string> InRoot(std::vector<std::string> command) const {
    const std::string script = R"(ulimit -c 0 && mount --rbind /proc "$0/proc" &&
                                  mount --rbind /dev "$0/dev" && exec chroot "$0" "$@")";
    command.insert(command.begin(), {"unshare", "--mount", "sh", "-c", script, root_.path()});
    return command;
  }

  // Starts a member whose advertised peer URL is the name `host`, which it must resolve.
  bool Start(const std::string& host, const std::vector<std::string>& flags = {}) {
    const std::string port = std::to_string(FreePort());
    std::vector<std::string> command = {
        "/kvorum",
        "--data-dir=/data",
        "--listen-client-urls=" + client_,
        "--advertise-client-urls=" + client_,
        "--listen-peer-urls=https://127.0.0.1:" + port,
        "--initial-advertise-peer-urls=https://" + host + ":" + port,
        "--initial-cluster=default=https://127.0.0.1:" + port,
        "--peer-auto-tls"};
    command.insert(command.end(), flags.begin(), flags.end());
    server_ = std::make_unique<Process>(InRoot(command), std::vector<std::string>{});
    return server_->WaitForOutput("ready to serve client requests", std::chrono::seconds(120));
  }

  CommandResult Etcdctl(std::vector<std::string> args) const {
    args.insert(args.begin(), {"etcdctl", "--endpoints=" + client_, "--dial-timeout=50s",
                               "--command-timeout=50s"});
    return RunCommand(args, {"ETCDCTL_API=3"});
  }

  const ScratchDir root_;
  const std::string client_ = "http://127.0.0.1:" + std::to_string(FreePort());
  std::unique_ptr<Process> server_;
};

TEST_F(StaticProgramTest, IgnoresTheHostsNssModulesAndOpenSslProviders) {
  Write("/etc/hosts", "127.0.0.1 member.test\n");
  Write("/etc/nsswitch.conf", "hosts: myhostname\n");
  Write("/usr/lib/ssl/openssl.cnf",
        "config_diagnostics=1\nopenssl_conf=init\n[init]\nproviders=providers\n"
        "[providers]\nfips=fips\n[fips]\nactivate=1\n");
  ASSERT_TRUE(Start("member.test")) << server_->output();
  EXPECT_EQ(Etcdctl({"put", "a", "1"}).out, "OK\n");
}

TEST_F(StaticProgramTest, KvorumctlNeedsNeitherANameServerNorRocksDb) {
  Write("/etc/hosts", "127.0.0.1 member.test\n");
  ASSERT_TRUE(Start("member.test")) << server_->output();
  const std::string endpoint = "member.test" + client_.substr(client_.rfind(':'));
  const CommandResult status = RunCommand(InRoot({"/kvorumctl", "status", "--endpoints=" + endpoint,
                                                  "--dial-timeout=50s", "--command-timeout=50s"}));
  EXPECT_THAT(status.out, ::testing::HasSubstr(" leader ")) << status.err;
  const auto has_rocksdb = [this](const std::string& program) {
    return RunCommand({"grep", "-q", "_ZN7rocksdb", root_.path() + program}).exit_code == 0;
  };
  EXPECT_TRUE(has_rocksdb("/kvorumutl"));
  EXPECT_FALSE(has_rocksdb("/kvorumctl"));
}

TEST_F(StaticProgramTest, ChecksPasswordsAndSavesSnapshots) {
  ASSERT_TRUE(Start("127.0.0.1", {"--bcrypt-cost=4"})) << server_->output();
  ASSERT_EQ(Etcdctl({"snapshot", "save", root_.path() + "/backup.db"}).exit_code, 0);
  EXPECT_THAT(
      RunCommand(InRoot({"/kvorumutl", "snapshot", "status", "backup.db", "-w", "json"})).out,
      ::testing::HasSubstr("\"totalKey\""));
  ASSERT_EQ(Etcdctl({"user", "add", "root:secret"}).exit_code, 0);
  ASSERT_EQ(Etcdctl({"auth", "enable"}).exit_code, 0);
  EXPECT_EQ(Etcdctl({"--user=root:secret", "put", "a", "1"}).out, "OK\n");
  EXPECT_THAT(Etcdctl({"--user=root:wrong", "put", "a", "1"}).err,
              ::testing::HasSubstr("authentication failed"));
}

TEST_F(StaticProgramTest, RunsJemallocWithoutExecutableStacks) {
  ASSERT_TRUE(Start("127.0.0.1")) << server_->output();
  const std::string process = "/proc/" + std::to_string(server_->pid());
  EXPECT_THAT(RunCommand({"sh", "-c", "cat " + process + "/task/*/comm"}).out,
              ::testing::HasSubstr("jemalloc_bg_thd"));
  EXPECT_EQ(RunCommand({"grep", "-c", " rwx", process + "/maps"}).out, "0\n");
}

TEST_F(StaticProgramTest, HasEveryThreadFunctionAndAnUnwinderWithoutLocks) {
  for (const std::string program : {"/kvorum", "/kvorumctl", "/kvorumutl"}) {
    const std::string path = root_.path() + program;
    const CommandResult missing = RunCommand(
        {"sh", "-c", "nm --undefined-only $0 | grep -E ' (pthread_|__cxa_thread_)'", path});
    EXPECT_EQ(missing.out + missing.err, "");
  }
  for (const char* server : {KVORUM_BINARY_DIR "/static/kvorum", KVORUM_BINARY_DIR "/kvorum"}) {
    EXPECT_THAT(RunCommand({"objdump", "--disassemble=_Unwind_Find_FDE", server}).out,
                ::testing::HasSubstr("_dl_find_object"))
        << server;
  }
}

TEST_F(StaticProgramTest, CrashReportHasFunctionNames) {
  ASSERT_TRUE(Start("127.0.0.1")) << server_->output();
  ASSERT_TRUE(server_->SignalIdleMainThread(SIGABRT));
  EXPECT_TRUE(server_->WaitForOutput("libc_start")) << server_->output();
  EXPECT_EQ(server_->Wait(), 128 + SIGABRT);
}

}  // namespace
}  // namespace kvorum::e2e
