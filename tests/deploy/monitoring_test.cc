// Tests the alert rules and the dashboard: a cluster must export every metric that they use, and
// promtool must accept their queries.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>

#include <nlohmann/json.hpp>

#include "cmd/kvorum/flags/syntax/yaml.h"
#include "tests/e2e/cluster.h"
#include "tests/testing/missing_tool.h"

namespace kvorum::e2e {
namespace {

using ::testing::IsEmpty;
using MonitoringJson = nlohmann::json;

std::string ReadMonitoring(const std::string& name) {
  std::ostringstream text;
  text << std::ifstream(KVORUM_SOURCE_DIR "/deploy/monitoring/" + name).rdbuf();
  return text.str();
}

// These functions return the PromQL queries of the rules and panels.
std::vector<std::string> AlertQueries() {
  const auto yaml = flags::ParseYaml(ReadMonitoring("alerts.yaml"));
  if (!yaml.ok()) Die(std::string(yaml.status().message()));
  std::vector<std::string> queries;
  for (const auto& rule : yaml->json.at("groups").at(0).at("rules")) {
    queries.push_back(rule.at("expr"));
  }
  return queries;
}

std::vector<std::string> PanelQueries() {
  const auto dashboard = MonitoringJson::parse(ReadMonitoring("dashboard.json"));
  std::vector<std::string> queries;
  for (const auto& panel : dashboard.at("panels")) {
    for (const auto& target : panel.at("targets")) {
      const std::string query = target.at("expr");
      queries.push_back(
          std::regex_replace(query, std::regex("\\$__rate_interval"), std::string("5m")));
    }
  }
  return queries;
}

// Returns the metrics that `queries` use but `text` does not contain.
std::set<std::string> Missing(const std::vector<std::string>& queries, const std::string& text) {
  static const std::regex name("\\b(etcd|kvorum|grpc_server|process)_[a-z0-9_]+(?=[{ )]|$)");
  std::set<std::string> missing;
  for (const std::string& query : queries) {
    for (std::sregex_iterator it(query.begin(), query.end(), name), end; it != end; ++it) {
      const std::string metric = it->str();
      if (text.find("\n" + metric + "{") == std::string::npos &&
          text.find("\n" + metric + " ") == std::string::npos) {
        missing.insert(metric);
      }
    }
  }
  return missing;
}

TEST(MonitoringTest, ClusterExportsTheMetricsOfAlertsAndPanels) {
  const ScratchDir dir;
  const std::string backup = dir.path() + "/backup";
  std::filesystem::create_directory(backup);
  Cluster cluster({.dir = dir.path(),
                   .extra_args = {"--metrics=extensive", "--peer-auto-tls", "--auto-join",
                                  "--prefix-quota=/a/=1MB", "--backup-url=file://" + backup},
                   .peer_scheme = "https",
                   .member_args = [&dir](size_t i) {
                     return std::vector<std::string>{"--audit-log=" + dir.path() + "/audit" +
                                                     std::to_string(i)};
                   }});
  cluster.Start();
  EXPECT_EQ(cluster.Etcdctl(0, {"put", "a", "1"}).exit_code, 0);
  std::vector<std::string> queries = AlertQueries();
  for (const std::string& query : PanelQueries()) queries.push_back(query);
  EXPECT_GT(queries.size(), 25u);
  // Members first measure their peer round-trip times a while after they connect.
  const auto end = std::chrono::steady_clock::now() + kWaitTimeout;
  std::set<std::string> missing;
  do {
    missing = Missing(queries,
                      RunCommand({"curl", "-s", "http://" + cluster.endpoint(0) + "/metrics"}).out);
    missing.erase("etcd_debugging_server_alarms");       // As in etcd, the first alarm creates it.
    missing.erase("kvorum_remote_certificate_problem");  // It has one series for each problem.
  } while (!missing.empty() && std::chrono::steady_clock::now() < end);
  EXPECT_THAT(missing, IsEmpty());
}

std::string ReadDocsPage(const std::filesystem::path& name) {
  std::ostringstream text;
  text << std::ifstream(KVORUM_SOURCE_DIR "/docs" / name).rdbuf();
  return text.str();
}

TEST(MonitoringTest, TheDocsListEveryHandwrittenAlertWithItsThresholdAndDuration) {
  const std::string page = ReadDocsPage("metrics.md");
  const std::regex row(R"(\n\| `(\w+)` \|[^|\n]+\| ([^|\n]+) \| (\w+) \|)");
  const std::regex threshold(R"(([<>=]+ [0-9.e]+)\s*$)");
  std::set<std::string> documented;
  for (std::sregex_iterator it(page.begin(), page.end(), row), end; it != end; ++it) {
    const std::string condition = it->str(2).starts_with('`') ? it->str(2) : "";
    documented.insert(it->str(1) + " " + condition + " " + it->str(3));
  }
  const std::string rules = ReadMonitoring("alerts.yaml");
  const auto yaml = flags::ParseYaml(rules.substr(0, rules.find("# The remaining rules")));
  ASSERT_TRUE(yaml.ok());
  std::set<std::string> defined;
  for (const auto& rule : yaml->json.at("groups").at(0).at("rules")) {
    const std::string query = rule.at("expr");
    std::smatch match;
    const std::string condition =
        std::regex_search(query, match, threshold) ? "`" + match.str(1) + "`" : "";
    defined.insert(rule.at("alert").get<std::string>() + " " + condition + " " +
                   rule.at("for").get<std::string>());
  }
  EXPECT_EQ(documented, defined);
}

TEST(MonitoringTest, DocsDoNotDuplicateAlertRules) {
  const std::regex rule(R"(`[^`\n]*(etcd|kvorum|process)_[^`\n]* [<>]=? [0-9][0-9.e]*`)");
  for (const auto& entry : std::filesystem::directory_iterator(KVORUM_SOURCE_DIR "/docs")) {
    if (entry.path().extension() != ".md") continue;
    const std::string page = ReadDocsPage(entry.path().filename());
    std::smatch match;
    EXPECT_FALSE(std::regex_search(page, match, rule)) << entry.path() << ": " << match.str();
  }
}

class PromtoolTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const std::string unpacked = KVORUM_SOURCE_DIR "/build/prometheus/usr/bin/promtool";
    if (std::ifstream(unpacked)) {
      promtool_ = unpacked;
    } else if (RunCommand({"sh", "-c", "command -v promtool"}).exit_code == 0) {
      promtool_ = "promtool";
    } else {
      KVORUM_MISSING_TOOL("promtool, which ./dev test --all unpacks");
    }
  }
  void ExpectPasses(const std::vector<std::string>& args) const {
    std::vector<std::string> argv = {promtool_};
    argv.insert(argv.end(), args.begin(), args.end());
    const CommandResult result = RunCommand(argv, {}, "", std::chrono::seconds(240));
    EXPECT_EQ(result.exit_code, 0) << result.out << result.err;
  }

  std::string promtool_;
};

TEST_F(PromtoolTest, AlertsFireAsExpected) {
  ExpectPasses({"check", "rules", KVORUM_SOURCE_DIR "/deploy/monitoring/alerts.yaml"});
  ExpectPasses({"test", "rules", KVORUM_SOURCE_DIR "/tests/deploy/alerts_test.yaml"});
  ExpectPasses({"test", "rules", KVORUM_SOURCE_DIR "/tests/deploy/slow_alerts_test.yaml"});
}

TEST_F(PromtoolTest, PanelQueriesAreValidPromQl) {
  MonitoringJson rules = MonitoringJson::array();
  for (const std::string& query : PanelQueries()) {
    rules.push_back({{"record", "panel:" + std::to_string(rules.size())}, {"expr", query}});
  }
  const ScratchDir dir;
  const std::string file = dir.path() + "/rules.json";  // JSON is valid YAML.
  std::ofstream(file) << MonitoringJson{
      {"groups", MonitoringJson::array({{{"name", "panels"}, {"rules", rules}}})}};
  ExpectPasses({"check", "rules", file});
}

}  // namespace
}  // namespace kvorum::e2e
