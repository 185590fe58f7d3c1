// Tests the alert rules and the dashboard: a cluster must export every metric that they use, and
// promtool must accept their queries.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>

#include <nlohmann/json.hpp>

#include "cmd/kvorum/flags/yaml.h"
#include "server/conditions.h"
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
    missing.erase("etcd_debugging_server_alarms");  // As in etcd, the first alarm creates it.
  } while (!missing.empty() && std::chrono::steady_clock::now() < end);
  EXPECT_THAT(missing, IsEmpty());
}

std::string ReadDocsPage(const std::filesystem::path& name) {
  std::ostringstream text;
  text << std::ifstream(KVORUM_SOURCE_DIR "/docs" / name).rdbuf();
  return text.str();
}

TEST(MonitoringTest, TheDocsListEveryAlertWithItsThresholdAndDuration) {
  const std::string page = ReadDocsPage("metrics.md");
  const std::regex row(R"(\n\| `(\w+)` \|[^|\n]+\| ([^|\n]+) \| (\w+) \|)");
  const std::regex threshold(R"(([<>=]+ [0-9.e]+)\s*$)");
  std::set<std::string> documented;
  for (std::sregex_iterator it(page.begin(), page.end(), row), end; it != end; ++it) {
    const std::string condition = it->str(2).starts_with('`') ? it->str(2) : "";
    documented.insert(it->str(1) + " " + condition + " " + it->str(3));
  }
  const auto yaml = flags::ParseYaml(ReadMonitoring("alerts.yaml"));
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

// Returns the first group of each match of `pattern`.
std::vector<std::string> AllMatches(const std::string& text, const std::string& pattern) {
  const std::regex expression(pattern);
  return {std::sregex_token_iterator(text.begin(), text.end(), expression, 1),
          std::sregex_token_iterator()};
}

// A row of the table of conditions in docs/health.md.
struct HealthRow {
  std::vector<std::string> findings;
  std::vector<std::string> metrics;
  std::vector<std::string> alerts;
  std::string unready;
};

std::vector<HealthRow> HealthRows() {
  std::vector<HealthRow> rows;
  std::istringstream page(ReadDocsPage("health.md"));
  for (std::string line; std::getline(page, line);) {
    const std::vector<std::string> cells = AllMatches(line, R"(\| ([^|]+) )");
    if (cells.size() != 5 || !cells[1].starts_with('`')) continue;
    const std::string code = "`([^`]+)`";
    rows.push_back({AllMatches(cells[1], code), AllMatches(cells[2], code),
                    AllMatches(cells[3], code), cells[4]});
  }
  return rows;
}

TEST(MonitoringTest, TheDefinitionOfHealthNamesAlertsThatUseItsMetrics) {
  const auto yaml = flags::ParseYaml(ReadMonitoring("alerts.yaml"));
  ASSERT_TRUE(yaml.ok());
  std::map<std::string, std::string> queries;
  for (const auto& rule : yaml->json.at("groups").at(0).at("rules")) {
    queries[rule.at("alert").get<std::string>()] = rule.at("expr").get<std::string>();
  }
  for (const HealthRow& row : HealthRows()) {
    ASSERT_THAT(row.alerts, ::testing::Not(IsEmpty()));
    EXPECT_TRUE(std::ranges::any_of(row.metrics, [&](const std::string& metric) {
      return queries[row.alerts.front()].find(metric) != std::string::npos;
    })) << row.alerts.front();
    for (const std::string& alert : row.alerts) EXPECT_NE(queries[alert], "") << alert;
  }
}

TEST(MonitoringTest, TheDefinitionOfHealthCoversEveryFinding) {
  // These are notices, or compare endpoints and settings, which no single member can observe.
  std::set<std::string> listed = {"backup-partial",
                                  "backup-timelines-differ",
                                  "certificate-not-yet-valid",
                                  "different-cluster",
                                  "downgrade",
                                  "endpoint-failed",
                                  "fragmented",
                                  "leader-not-preferred",
                                  "learner",
                                  "member-error",
                                  "member-incomplete",
                                  "member-relayed",
                                  "members-unknown",
                                  "mixed-versions",
                                  "newcomer-waiting",
                                  "quota-differs",
                                  "removed-member",
                                  "replaced-copy",
                                  "replacement-settings-differ",
                                  "size-above-target"};
  for (const HealthRow& row : HealthRows()) listed.insert(row.findings.begin(), row.findings.end());
  std::set<std::string> defined;
  for (const auto& entry :
       std::filesystem::directory_iterator(KVORUM_SOURCE_DIR "/features/health")) {
    std::ifstream source(entry.path());
    for (std::string line; std::getline(source, line);) {
      if (line.find(".code = ") == std::string::npos) continue;
      for (const std::string& code : AllMatches(line, R"re("([a-z-]+)")re")) defined.insert(code);
    }
  }
  EXPECT_EQ(listed, defined);
  const std::string reference = ReadDocsPage("kvorumctl.md");
  for (const std::string& code : defined) {
    EXPECT_NE(reference.find("`" + code + "`"), std::string::npos) << code;
  }
}

TEST(MonitoringTest, TheDefinitionOfHealthCoversEveryConditionAndItsProbe) {
  const std::vector<HealthRow> rows = HealthRows();
  for (const server::ConditionType type : server::ConditionTypes()) {
    const std::string name = server::ConditionName(type);
    const auto row = std::ranges::find_if(rows, [&](const HealthRow& candidate) {
      return candidate.metrics.front().find(name) != std::string::npos;
    });
    ASSERT_NE(row, rows.end()) << name;
    EXPECT_EQ(row->unready, std::ranges::count(server::kUnreadyConditions, type) > 0 ? "yes" : "no")
        << name;
  }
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
