// Tests cluster bootstrap by discovery, through a discovery service and through DNS SRV records.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <fstream>
#include <set>

#include "tests/e2e/cluster.h"
#include "tests/testing/certificates.h"
#include "tests/testing/name_server.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kServes[] = "ready to serve client requests";
constexpr char kToken[] = "--discovery-token=new-cluster";
constexpr char kSizeKey[] = "/_etcd/registry/new-cluster/_config/size";

class DiscoveryTest : public ::testing::Test {
 protected:
  // A member that is configured with no peers. It keeps its ports across restarts.
  struct Newcomer {
    std::string name;
    int client_port = FreePort();
    int peer_port = FreePort();
    std::unique_ptr<Process> process = nullptr;
  };

  void Start(Newcomer* member, const std::vector<std::string>& args,
             const std::vector<std::string>& env = {}) const {
    const std::string client = "http://127.0.0.1:" + std::to_string(member->client_port);
    const std::string peer = "http://127.0.0.1:" + std::to_string(member->peer_port);
    std::vector<std::string> argv = {ServerBinary(),
                                     "--name=" + member->name,
                                     "--data-dir=" + dir_.path() + "/" + member->name,
                                     "--listen-client-urls=" + client,
                                     "--advertise-client-urls=" + client,
                                     "--listen-peer-urls=" + peer,
                                     "--initial-advertise-peer-urls=" + peer};
    argv.insert(argv.end(), args.begin(), args.end());
    member->process = std::make_unique<Process>(argv, env);
  }
  static CommandResult Etcdctl(const Newcomer& member, std::vector<std::string> args) {
    args.insert(args.begin(),
                {"etcdctl", "--endpoints=127.0.0.1:" + std::to_string(member.client_port)});
    return RunCommand(args, {"ETCDCTL_API=3"});
  }

  const ScratchDir dir_;
};

TEST_F(DiscoveryTest, ThreeMembersFindEachOtherByAToken) {
  const Member service({.data_dir = dir_.path() + "/service"});
  ASSERT_EQ(service.Etcdctl({"put", kSizeKey, "3"}).exit_code, 0);
  const std::vector<std::string> args = {
      kToken, "--discovery-endpoints=http://" + service.endpoint(), "--discovery-dial-timeout=1h"};
  Newcomer members[] = {{"a"}, {"b"}, {"c"}};
  // gRPC connects when a caller waits, or else on a backup poll every few seconds. Disables the
  // poll.
  Start(&members[0], args, {"GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS=0"});
  ASSERT_TRUE(members[0].process->WaitForOutput("waiting for peers from discovery service"))
      << members[0].process->output();
  Start(&members[1], args);
  Start(&members[2], args);
  for (const Newcomer& member : members) {
    ASSERT_TRUE(member.process->WaitForOutput(kServes, kWaitTimeout)) << member.process->output();
  }
  ASSERT_EQ(Etcdctl(members[0], {"put", "key", "value"}).exit_code, 0);
  EXPECT_EQ(Etcdctl(members[1], {"get", "key", "--print-value-only"}).out, "value\n");
  const std::string list = Etcdctl(members[2], {"member", "list"}).out;
  for (const Newcomer& member : members) {
    EXPECT_THAT(list, HasSubstr(", " + member.name +
                                ", http://127.0.0.1:" + std::to_string(member.peer_port)));
  }

  Newcomer late{"late"};
  Start(&late, args);
  EXPECT_EQ(late.process->Wait(), 1);
  EXPECT_THAT(late.process->output(),
              HasSubstr("failed to join discovery cluster (discovery: cluster is full)"));

  // A restart does not need the discovery service.
  members[0].process->Signal(SIGKILL);
  members[0].process->Wait();
  Start(&members[0], {kToken, "--discovery-endpoints=http://127.0.0.1:1"});
  ASSERT_TRUE(members[0].process->WaitForOutput(kServes, kWaitTimeout));
  EXPECT_THAT(members[0].process->output(), HasSubstr("discovery token is ignored"));
  EXPECT_EQ(Etcdctl(members[0], {"get", "key", "--print-value-only"}).out, "value\n");
}

TEST_F(DiscoveryTest, WipedMemberCannotRejoinWithItsToken) {
  const Member service({.data_dir = dir_.path() + "/service"});
  ASSERT_EQ(service.Etcdctl({"put", kSizeKey, "3"}).exit_code, 0);
  const std::vector<std::string> args = {kToken, "--discovery-endpoints=" + service.endpoint()};
  Newcomer members[] = {{"a"}, {"b"}, {"c"}};
  for (Newcomer& member : members) Start(&member, args);
  for (const Newcomer& member : members) {
    ASSERT_TRUE(member.process->WaitForOutput(kServes, kWaitTimeout)) << member.process->output();
  }
  members[0].process->Signal(SIGKILL);
  members[0].process->Wait();
  ASSERT_EQ(RunCommand({"rm", "-r", dir_.path() + "/a"}).exit_code, 0);
  Start(&members[0], args);
  EXPECT_EQ(members[0].process->Wait(), 1);
  EXPECT_THAT(members[0].process->output(), HasSubstr("has already been bootstrapped"));
}

TEST_F(DiscoveryTest, LogsInToAServiceWithTlsAndAuth) {
  const CertificateAuthority authority("service");
  const CertificatePair pair =
      authority.Issue({.common_name = "localhost", .dns_names = {"localhost"}});
  const auto write = [&](const std::string& name, const std::string& bytes) {
    std::ofstream(dir_.path() + "/" + name) << bytes;
    return dir_.path() + "/" + name;
  };
  const std::string ca = write("ca.crt", authority.cert_pem());
  const std::string cert = write("tls.crt", pair.cert_pem);
  const std::string key = write("tls.key", pair.key_pem);
  const int port = FreePort();
  const std::string url = "https://localhost:" + std::to_string(port);
  Process service(
      {ServerBinary(), "--data-dir=" + dir_.path() + "/service", "--listen-client-urls=" + url,
       "--advertise-client-urls=" + url, "--listen-peer-urls=http://127.0.0.1:0",
       "--cert-file=" + cert, "--key-file=" + key, "--trusted-ca-file=" + ca},
      {});
  ASSERT_TRUE(service.WaitForOutput(kServes)) << service.output();
  const auto etcdctl = [&](std::vector<std::string> args) {
    args.insert(args.begin(), {"etcdctl", "--endpoints=" + url, "--cacert=" + ca, "--cert=" + cert,
                               "--key=" + key});
    const CommandResult result = RunCommand(args, {"ETCDCTL_API=3"});
    EXPECT_EQ(result.exit_code, 0) << result.err;
  };
  etcdctl({"put", kSizeKey, "1"});
  etcdctl({"user", "add", "root:hush"});
  etcdctl({"user", "grant-role", "root", "root"});
  etcdctl({"auth", "enable"});

  const std::vector<std::string> args = {kToken,
                                         "--discovery-endpoints=" + url,
                                         "--discovery-cert=" + cert,
                                         "--discovery-key=" + key,
                                         "--discovery-cacert=" + ca,
                                         "--discovery-user=root"};
  Newcomer stranger{"stranger"};
  Start(&stranger, args, {"ETCD_DISCOVERY_PASSWORD=wrong"});
  EXPECT_EQ(stranger.process->Wait(), 1);
  EXPECT_THAT(stranger.process->output(), HasSubstr("authentication failed"));

  Newcomer member{"member"};
  Start(&member, args, {"ETCD_DISCOVERY_PASSWORD=hush"});
  ASSERT_TRUE(member.process->WaitForOutput(kServes)) << member.process->output();
  EXPECT_THAT(member.process->output(), Not(HasSubstr("hush")));
}

TEST_F(DiscoveryTest, WaitingMemberExitsOnASignal) {
  const Member service({.data_dir = dir_.path() + "/service"});
  ASSERT_EQ(service.Etcdctl({"put", kSizeKey, "3"}).exit_code, 0);
  Newcomer member{"a"};
  Start(&member, {kToken, "--discovery-endpoints=" + service.endpoint()});
  ASSERT_TRUE(member.process->WaitForOutput("waiting for peers from discovery service"));
  member.process->Signal(SIGTERM);
  EXPECT_EQ(member.process->Wait(), 128 + SIGTERM);
}

TEST_F(DiscoveryTest, ThreeMembersFindEachOtherBySrvRecords) {
  Newcomer members[] = {{"a"}, {"b"}, {"c"}};
  std::vector<NameServer::Srv> rows;
  for (const Newcomer& member : members) {
    rows.push_back({.target = "localhost", .port = static_cast<uint16_t>(member.peer_port)});
  }
  const NameServer names({{"_etcd-server-x._tcp.example.com", rows}});
  const auto args = [](const Newcomer& member) -> std::vector<std::string> {
    const std::string peer = "http://localhost:" + std::to_string(member.peer_port);
    return {"--discovery-srv=example.com", "--discovery-srv-name=x", "--listen-peer-urls=" + peer,
            "--initial-advertise-peer-urls=" + peer};
  };
  const std::vector<std::string> env = {std::string("LD_PRELOAD=") + OTHER_NAME_SERVER_LIBRARY,
                                        "OTHER_NAME_SERVER_PORT=" + std::to_string(names.port())};
  for (Newcomer& member : members) Start(&member, args(member), env);
  for (const Newcomer& member : members) {
    ASSERT_TRUE(member.process->WaitForOutput(kServes, kWaitTimeout)) << member.process->output();
  }
  ASSERT_EQ(Etcdctl(members[0], {"put", "key", "value"}).exit_code, 0);
  EXPECT_EQ(Etcdctl(members[1], {"get", "key", "--print-value-only"}).out, "value\n");

  Newcomer stranger{"stranger"};
  Start(&stranger, args(stranger), env);
  EXPECT_EQ(stranger.process->Wait(), 1);
  EXPECT_THAT(stranger.process->output(),
              HasSubstr("cannot find local etcd member \\\"stranger\\\" in SRV records"));
}

}  // namespace
}  // namespace kvorum::e2e
