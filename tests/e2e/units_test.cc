// Checks that units written for etcd, and kvorum's own unit, start the server without changes.

#include "tests/e2e/units.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/e2e/process.h"
#include "tests/testing/missing_tool.h"

namespace kvorum::e2e {
namespace {

using ::testing::AnyOf;
using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string ReadFile(const std::string& path) {
  std::ifstream in(path);
  EXPECT_TRUE(in) << path;
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

void ReplaceAll(std::string* text, const std::string& from, const std::string& to) {
  for (size_t at = text->find(from); at != std::string::npos; at = text->find(from, at + to.size()))
    text->replace(at, from.size(), to);
}

class UnitsTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) { return dir_.path() + "/" + name; }
  void Write(const std::string& name, const std::string& text) {
    std::ofstream(Path(name)) << text;
  }

  // Starts the unit as systemd would, with the binary under test and with %H set to a host name.
  void Start(std::string text) {
    ReplaceAll(&text, "%H", "this-host");
    unit_ = ReadUnit(text);
    Launch();
  }
  // Starts or restarts the unit's process.
  void Launch() {
    std::vector<std::string> environment = EnvironmentOf(unit_);
    std::vector<std::string> command = CommandOf(unit_, environment);
    ASSERT_THAT(command.at(0), AnyOf(HasSubstr("etcd"), HasSubstr("kvorum")));
    command[0] = ServerBinary();
    if (unit_.type == "notify") environment.push_back("NOTIFY_SOCKET=" + notify_.path());
    std::vector<std::string> argv = {"env", "-C", Path("work")};
    argv.insert(argv.end(), {"prlimit", "--nofile=" + std::to_string(OpenFiles())});
    argv.insert(argv.end(), command.begin(), command.end());
    std::filesystem::create_directories(Path("work"));
    process_ = std::make_unique<Process>(argv, environment);
  }
  // Returns the unit's limit on open files, capped by the test user's limit.
  rlim_t OpenFiles() const {
    rlimit limit = {};
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
    if (unit_.limit_nofile == 0) return limit.rlim_cur;
    return std::min(limit.rlim_max, static_cast<rlim_t>(unit_.limit_nofile));
  }
  std::string Etcdctl(const std::vector<std::string>& args) {
    std::vector<std::string> argv = {"etcdctl", "--endpoints=" + client_};
    argv.insert(argv.end(), args.begin(), args.end());
    const CommandResult result = RunCommand(argv, {"ETCDCTL_API=3"});
    EXPECT_EQ(result.exit_code, 0) << args[0] << ": " << result.err;
    return result.out;
  }
  void ExpectServes() {
    EXPECT_EQ(Etcdctl({"put", "a", "1"}), "OK\n");
    EXPECT_EQ(Etcdctl({"get", "a"}), "a\n1\n");
  }

  ScratchDir dir_;
  NotifySocket notify_;
  const std::string client_ = "http://127.0.0.1:" + std::to_string(FreePort());
  const std::string peer_ = "http://127.0.0.1:" + std::to_string(FreePort());
  Unit unit_;
  std::unique_ptr<Process> process_;
};

TEST_F(UnitsTest, SimpleTypeWithServerVariables) {
  Write("etcd.conf",
        "# [member]\nETCD_NAME=\"node1\"\nETCD_DATA_DIR=" + Path("data/") +
            "\nETCD_LISTEN_PEER_URLS=" + peer_ + "\nETCD_LISTEN_CLIENT_URLS=" + client_ +
            "\nETCD_ADVERTISE_CLIENT_URLS=" + client_ + "\nETCD_INITIAL_ADVERTISE_PEER_URLS=" +
            peer_ + "\nETCD_INITIAL_CLUSTER=node1=" + peer_ +
            "\nETCD_INITIAL_CLUSTER_STATE=new\nETCD_INITIAL_CLUSTER_TOKEN=etcd-cluster-1\n");
  Start(
      "[Unit]\nDescription=Etcd Server\nAfter=network.target\n\n[Service]\nType=simple\n"
      "WorkingDirectory=" +
      Path("work") + "\nEnvironmentFile=-" + Path("etcd.conf") + "\nEnvironmentFile=-" +
      Path("absent.conf") +
      "\nExecStart=/usr/bin/etcd\nRestart=on-failure\nLimitNOFILE=65536\n\n"
      "[Install]\nWantedBy=multi-user.target\n");
  ASSERT_TRUE(process_->WaitForOutput("ready to serve client requests")) << process_->output();
  ExpectServes();
  EXPECT_THAT(Etcdctl({"member", "list"}), HasSubstr(", node1, "));
  EXPECT_TRUE(std::filesystem::is_directory(Path("data/member/wal")));
  process_->Signal(SIGTERM);
  EXPECT_EQ(process_->Wait(), 128 + SIGTERM) << "which is a clean end to systemd";
}

TEST_F(UnitsTest, NotifyTypeWithPlainNamesExpandedIntoFlags) {
  Write("etcd.env", "NAME=node1\nDATA_DIR=" + Path("data") + "\nCLIENT=" + client_ +
                        "\nPEER=" + peer_ + "\nCLUSTER=node1=" + peer_ + "\n");
  Start("[Service]\nType=notify\nEnvironmentFile=" + Path("etcd.env") +
        "\nExecStart=/usr/local/bin/etcd --name=${NAME} --data-dir ${DATA_DIR} \\\n"
        "  --listen-client-urls=${CLIENT} --advertise-client-urls=${CLIENT} \\\n"
        "  --listen-peer-urls=$PEER --initial-advertise-peer-urls=$PEER \\\n"
        "  --initial-cluster ${CLUSTER} --initial-cluster-state new\n"
        "Restart=on-failure\nRestartSec=5\nLimitNOFILE=40000\n");
  EXPECT_EQ(notify_.Wait(), "READY=1") << process_->output();
  ExpectServes();
  EXPECT_TRUE(process_->WaitForOutput("successfully notified init daemon"));
  EXPECT_THAT(ReadFile("/proc/" + std::to_string(process_->pid()) + "/limits"),
              ContainsRegex("Max open files +" + std::to_string(OpenFiles()) + " "));

  ASSERT_EQ(unit_.restart, "on-failure");
  process_->Signal(SIGKILL);
  EXPECT_EQ(process_->Wait(), 128 + SIGKILL);
  Launch();
  EXPECT_EQ(notify_.Wait(), "READY=1") << process_->output();
  EXPECT_EQ(Etcdctl({"get", "a"}), "a\n1\n");
}

// Returns kvorum's environment file with the named example settings enabled.
std::string EnvironmentFileWith(const std::vector<std::string>& names) {
  std::string variables = ReadFile(KVORUM_SOURCE_DIR "/deploy/systemd/kvorum.env");
  for (const std::string& name : names) {
    EXPECT_THAT(variables, HasSubstr("\n#ETCD_" + name + "="));
    ReplaceAll(&variables, "\n#ETCD_" + name + "=", "\nETCD_" + name + "=");
  }
  return variables;
}

TEST_F(UnitsTest, PackagedUnitWithItsEnvironmentFile) {
  std::string variables = EnvironmentFileWith(
      {"DATA_DIR", "LISTEN_CLIENT_URLS", "ADVERTISE_CLIENT_URLS", "LISTEN_PEER_URLS",
       "INITIAL_ADVERTISE_PEER_URLS", "INITIAL_CLUSTER_TOKEN", "QUOTA_BACKEND_BYTES",
       "AUTO_COMPACTION_MODE", "AUTO_COMPACTION_RETENTION", "HEARTBEAT_INTERVAL",
       "ELECTION_TIMEOUT", "LOG_LEVEL"});
  ReplaceAll(&variables, "http://10.0.0.1:2379,http://127.0.0.1:2379", client_);
  ReplaceAll(&variables, "http://10.0.0.1:2379", client_);
  ReplaceAll(&variables, "http://10.0.0.1:2380", peer_);
  ReplaceAll(&variables, "/var/lib/kvorum/data", Path("data"));
  Write("kvorum.env", variables + "ETCD_INITIAL_CLUSTER=this-host=" + peer_ + "\n");
  std::string text = ReadFile(KVORUM_SOURCE_DIR "/deploy/systemd/kvorum.service");
  ReplaceAll(&text, "/etc/default/kvorum", Path("kvorum.env"));
  Start(text);
  EXPECT_EQ(unit_.type, "notify");
  EXPECT_EQ(unit_.restart, "on-failure") << "or a member that was removed would come back";
  EXPECT_GE(unit_.limit_nofile, 40000);
  EXPECT_EQ(notify_.Wait(), "READY=1") << process_->output();
  ExpectServes();
  EXPECT_THAT(Etcdctl({"member", "list"}), HasSubstr(", this-host, "));
}

TEST_F(UnitsTest, PackagedUnitStartsTheMountsOfTheConfiguredDirectories) {
  if (RunCommand({"sh", "-c", "command -v systemd-escape"}).exit_code != 0) {
    KVORUM_MISSING_TOOL("systemd-escape");
  }
  std::string command =
      ReadUnit(ReadFile(KVORUM_SOURCE_DIR "/deploy/systemd/kvorum.service")).exec_start_pre;
  ASSERT_TRUE(command.starts_with("+")) << "only root may start a mount";
  ReplaceAll(&command, "$$", "$");
  Write("systemctl", R"(#!/bin/sh
for unit; do :; done
case $1:$unit in
  show:no-such-fast.mount | show:no-such-wal.mount | show:no-such-broken.mount) echo loaded ;;
  show:*) echo not-found ;;
  start:no-such-broken.mount) exit 1 ;;
  start:*) echo "$unit" ;;
esac
)");
  ASSERT_EQ(RunCommand({"chmod", "+x", Path("systemctl")}).exit_code, 0);
  const auto run = [&](const std::string& data_dir, const std::string& wal_dir) {
    return RunCommand({"sh", "-c", "PATH=" + Path("") + ":$PATH; " + command.substr(1)},
                      {"ETCD_DATA_DIR=" + data_dir, "ETCD_WAL_DIR=" + wal_dir});
  };
  const CommandResult plain = run("/no/such/plain", "");
  EXPECT_EQ(plain.exit_code, 0) << plain.err;
  EXPECT_EQ(plain.out, "");
  EXPECT_THAT(run("/no/such/fast/my data", "").out, HasSubstr("no-such-fast.mount\n"));
  EXPECT_EQ(run("/no/such/plain", "/no/such/wal").out, "no-such-wal.mount\n");
  EXPECT_EQ(run("/no/such/fast/data", "/no/such/broken/log").exit_code, 1);
}

TEST_F(UnitsTest, PackagedUnitWithCertificatesFromItsEnvironmentFile) {
  const std::string certs = KVORUM_SOURCE_DIR "/deploy/certs/kvorum-certs";
  for (const std::vector<std::string>& made : {std::vector<std::string>{"init", "m1=127.0.0.1"},
                                               std::vector<std::string>{"client", "root"}}) {
    const CommandResult result =
        RunCommand({certs, "--dir", Path("certs"), made.at(0), made.at(1)});
    ASSERT_EQ(result.exit_code, 0) << result.err;
  }
  std::string variables = EnvironmentFileWith(
      {"DATA_DIR", "CERT_FILE", "KEY_FILE", "TRUSTED_CA_FILE", "CLIENT_CRL_FILE", "PEER_CERT_FILE",
       "PEER_KEY_FILE", "PEER_TRUSTED_CA_FILE", "PEER_CRL_FILE"});
  ReplaceAll(&variables, "/var/lib/kvorum/data", Path("data"));
  ReplaceAll(&variables, "/etc/kvorum/tls/", Path("certs/members/m1/"));
  std::string client = client_;
  std::string peer = peer_;
  ReplaceAll(&client, "http:", "https:");
  ReplaceAll(&peer, "http:", "https:");
  Write("kvorum.env",
        variables + "ETCD_LISTEN_CLIENT_URLS=" + client + "\nETCD_ADVERTISE_CLIENT_URLS=" + client +
            "\nETCD_LISTEN_PEER_URLS=" + peer + "\nETCD_INITIAL_ADVERTISE_PEER_URLS=" + peer +
            "\nETCD_INITIAL_CLUSTER=this-host=" + peer + "\n");
  std::string text = ReadFile(KVORUM_SOURCE_DIR "/deploy/systemd/kvorum.service");
  ReplaceAll(&text, "/etc/default/kvorum", Path("kvorum.env"));
  Start(text);
  EXPECT_EQ(notify_.Wait(), "READY=1") << process_->output();
  const std::string root = Path("certs/clients/root/");
  const std::vector<std::string> bare = {"etcdctl", "--endpoints=" + client,
                                         "--cacert=" + root + "ca.pem", "endpoint", "health"};
  std::vector<std::string> full = bare;
  full.insert(full.end() - 2,
              {"--cert=" + root + "client.pem", "--key=" + root + "client-key.pem"});
  EXPECT_EQ(RunCommand(full, {"ETCDCTL_API=3"}).exit_code, 0);
  EXPECT_NE(RunCommand(bare, {"ETCDCTL_API=3"}).exit_code, 0) << "without a certificate";
  EXPECT_TRUE(process_->WaitForOutput("tls: client didn't provide a certificate"));
}

TEST_F(UnitsTest, MissingInitDaemonOnlyLogsAnError) {
  Start("[Service]\nType=simple\nEnvironment=NOTIFY_SOCKET=" + Path("nobody") +
        "\nExecStart=/usr/bin/etcd --data-dir=" + Path("data") + " --listen-client-urls=" +
        client_ + " --advertise-client-urls=" + client_ + " --listen-peer-urls=" + peer_ +
        " --initial-advertise-peer-urls=" + peer_ + " --initial-cluster=default=" + peer_ + "\n");
  ASSERT_TRUE(process_->WaitForOutput("failed to notify systemd for readiness"))
      << process_->output();
  ExpectServes();
}

TEST(ReadUnitTest, LaterSettingsOfANameWin) {
  const Unit unit = ReadUnit(
      "# comment\n[Unit]\nType=other\n[Service]\nEnvironment=A=1 B=2\nEnvironment=A=3\n"
      "ExecStart=/bin/x $A ${B}\\\n  c\n");
  EXPECT_EQ(unit.type, "simple") << "of another section";
  const std::vector<std::string> environment = EnvironmentOf(unit);
  EXPECT_THAT(environment, ElementsAre("A=3", "B=2"));
  EXPECT_THAT(CommandOf(unit, environment), ElementsAre("/bin/x", "3", "2", "c"));
}

}  // namespace
}  // namespace kvorum::e2e
