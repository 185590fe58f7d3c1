// Tests the --discovery-* flags.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "cmd/kvorum/flags/flags.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::flags {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

Outcome StartWith(std::vector<std::string> args, const std::vector<std::string>& environment = {}) {
  args.insert(args.begin(), "kvorum");
  Outcome outcome = ParseFlags(args, environment);
  EXPECT_TRUE(outcome.config.has_value()) << outcome.err;
  return outcome;
}

// Returns everything that the start logs.
std::string Logged(const Outcome& outcome) {
  std::string text;
  for (const auto* lines : {&outcome.early_lines, &outcome.lines}) {
    for (const LogLine& line : *lines) {
      text += line.message + "\n";
      for (const auto& [key, value] : line.fields) {
        if (const auto* one = std::get_if<std::string>(&value)) text += *one + "\n";
        if (const auto* list = std::get_if<std::vector<std::string>>(&value)) {
          for (const std::string& element : *list) text += element + "\n";
        }
      }
    }
  }
  return text;
}

TEST(DiscoveryOptionsTest, IsDisabledByDefault) {
  const Outcome outcome = StartWith({});
  EXPECT_THAT(outcome.discovery.service.endpoints, IsEmpty());
  EXPECT_NE(outcome.config->initial_cluster, "");
}

TEST(DiscoveryOptionsTest, EachFlagSetsItsOption) {
  const Outcome outcome =
      StartWith({"--discovery-token=t", "--discovery-endpoints=http://b:1,http://a:1",
                 "--discovery-dial-timeout=1s", "--discovery-request-timeout=3s",
                 "--discovery-keepalive-time=4s", "--discovery-keepalive-timeout=7s",
                 "--discovery-insecure-transport=false", "--discovery-insecure-skip-tls-verify",
                 "--discovery-cert=c", "--discovery-key=k", "--discovery-cacert=a",
                 "--discovery-user=u", "--discovery-password=p:q"});
  EXPECT_EQ(outcome.config->initial_cluster, "") << "it is found";
  EXPECT_EQ(outcome.discovery.token, "t");
  const dial::Options& service = outcome.discovery.service;
  EXPECT_THAT(service.endpoints, ElementsAre("http://a:1", "http://b:1"));
  EXPECT_EQ(service.dial_timeout, std::chrono::seconds(1));
  EXPECT_EQ(service.request_timeout, std::chrono::seconds(3));
  EXPECT_EQ(service.keepalive_time, std::chrono::seconds(4));
  EXPECT_EQ(service.keepalive_timeout, std::chrono::seconds(7));
  EXPECT_FALSE(service.insecure_transport);
  EXPECT_TRUE(service.skip_verification);
  EXPECT_EQ(service.cert_file, "c");
  EXPECT_EQ(service.key_file, "k");
  EXPECT_EQ(service.trusted_ca_file, "a");
  EXPECT_EQ(service.user, "u");
  EXPECT_EQ(service.password, "p:q");
}

TEST(DiscoveryOptionsTest, NonPositiveDurationsMeanTheDefaults) {
  const dial::Options service =
      StartWith({"--discovery-dial-timeout=0", "--discovery-request-timeout=-1s"})
          .discovery.service;
  EXPECT_EQ(service.dial_timeout, std::chrono::seconds(2));
  EXPECT_EQ(service.request_timeout, std::chrono::seconds(5));
}

TEST(DiscoveryOptionsTest, ConfigFileSupportsAdditionalOptions) {
  const TempDir dir;
  std::ofstream(dir / "kvorum.yaml") << R"(discovery-config:
  token: t
  client:
    endpoints: ["http://a:1"]
    request-timeout: 3000000000
    secure: {server-name: s}
    auth: {username: u, password: p, token: j}
)";
  const Outcome outcome = StartWith({"--config-file", dir / "kvorum.yaml"});
  EXPECT_EQ(outcome.config->initial_cluster, "");
  EXPECT_EQ(outcome.discovery.token, "t");
  const dial::Options& service = outcome.discovery.service;
  EXPECT_THAT(service.endpoints, ElementsAre("http://a:1"));
  EXPECT_EQ(service.request_timeout, std::chrono::seconds(3));
  EXPECT_EQ(service.server_name, "s");
  EXPECT_EQ(service.user, "u");
  EXPECT_EQ(service.password, "p");
  EXPECT_EQ(service.auth_token, "j");
}

TEST(DiscoveryOptionsTest, UserFlagMayIncludeThePassword) {
  const std::vector<std::string> service = {"--discovery-token=t", "--discovery-endpoints=a:1"};
  std::vector<std::string> args = service;
  args.push_back("--discovery-user=root:hush:hush");
  const Outcome outcome = StartWith(args);
  EXPECT_EQ(outcome.discovery.service.user, "root");
  EXPECT_EQ(outcome.discovery.service.password, "hush:hush");
  args.back() = "--discovery-user=root";
  EXPECT_THAT(Logged(StartWith(args)),
              ::testing::HasSubstr("discovery service without authentication"));
}

TEST(DiscoveryOptionsTest, NoPasswordIsLogged) {
  for (const std::vector<std::string>& args :
       std::vector<std::vector<std::string>>{{"--discovery-password=hush"},
                                             {"-discovery-password", "hush"},
                                             {"--discovery-password", "--hush=hush"},
                                             {"--discovery-user=root:hush"},
                                             {"--discovery-user", "root:hush"}}) {
    const Outcome outcome = StartWith(args);
    EXPECT_THAT(outcome.discovery.service.password, ::testing::HasSubstr("hush"));
    EXPECT_EQ(Logged(outcome).find("hush"), std::string::npos) << Logged(outcome);
  }
  const Outcome by_variable =
      StartWith({}, {"ETCD_DISCOVERY_PASSWORD=hush", "ETCD_DISCOVERY_USER=root:hush"});
  EXPECT_EQ(by_variable.discovery.service.password, "hush");
  EXPECT_EQ(Logged(by_variable).find("hush"), std::string::npos) << Logged(by_variable);
  EXPECT_THAT(Logged(by_variable), ::testing::HasSubstr("ETCD_DISCOVERY_PASSWORD\n***\n"));
}

}  // namespace
}  // namespace kvorum::flags
