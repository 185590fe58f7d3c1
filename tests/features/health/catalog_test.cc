// Compares the catalog with the member's conditions, the rules and the files generated from it.
// KVORUM_REWRITE_GENERATED=1 rewrites those files.

#include "features/health/catalog.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <iomanip>
#include <set>
#include <sstream>

#include "base/strings.h"
#include "server/conditions.h"
#include "server/own_facts.h"
#include "tests/testing/generated.h"

namespace kvorum::health {
namespace {

constexpr char kAlertsPath[] = KVORUM_SOURCE_DIR "/deploy/monitoring/alerts.yaml";

std::string QuotedDescriptionOf(const Fault& fault) {
  std::ostringstream text;
  text << std::quoted(
      StrCat("Run `kvorumctl status` for details. ", fault.remedy, " See ", fault.page, "."));
  return text.str();
}

std::string MetricOf(const Fault& fault) {
  if (!fault.metric.empty() || fault.condition.empty()) return std::string(fault.metric);
  return StrCat("kvorum_health_condition{condition=\"", fault.condition, "\"}");
}

std::vector<std::string> AlertsOf(const Fault& fault) {
  return absl::StrSplit(StrCat(fault.alert.name, " ", fault.other_alerts), ' ', absl::SkipEmpty());
}

TEST(FaultCatalogTest, TheGeneratedAlertsAreCurrent) {
  std::ostringstream rules;
  for (const Fault& fault : Faults()) {
    const SimpleAlert& alert = fault.alert;
    if (alert.name.empty()) continue;
    std::string value = MetricOf(fault);
    if (alert.scope == AlertScope::kPerCluster) value = StrCat("max by (job) (", value, ")");
    const char* const severity = SeverityName(std::max(fault.severity, Severity::kWarning));
    rules << "      - alert: " << alert.name << "\n"
          << "        expr: " << value << " " << alert.comparison << "\n"
          << "        for: " << alert.duration << "\n"
          << "        labels: {severity: " << severity << "}\n"
          << "        annotations:\n"
          << "          summary: " << std::quoted(alert.summary) << "\n"
          << "          description: " << QuotedDescriptionOf(fault) << "\n";
  }
  ExpectGenerated(kAlertsPath, "generated from features/health/catalog.cc.\n", rules.str());
}

// promtool cannot check the summary of an alert without its description.
TEST(FaultCatalogTest, TheAlertTestsHaveTheCurrentDescriptions) {
  const std::string path = KVORUM_SOURCE_DIR "/tests/deploy/alerts_test.yaml";
  std::vector<std::string> cases = absl::StrSplit(ReadSource(path), "alertname: ");
  for (std::string& text : cases) {
    for (const Fault& fault : Faults()) {
      const size_t at = text.find("description: ");
      if (at == std::string::npos || !text.starts_with(StrCat(fault.alert.name, "\n"))) continue;
      text.replace(at, text.find('\n', at) - at, "description: " + QuotedDescriptionOf(fault));
    }
  }
  ExpectSource(path, absl::StrJoin(cases, "alertname: "));
}

TEST(FaultCatalogTest, TheGeneratedTableIsCurrent) {
  constexpr const char* kUnreadyTexts[] = {"", " `/readyz` fails.", " `/readyz` may fail."};
  const auto code = [](std::string_view text) {
    return text.empty() ? "" : StrCat("`", text, "`");
  };
  std::string table = "| finding | severity | meaning | metric | alerts |\n|---|---|---|---|---|\n";
  for (const Fault& fault : Faults()) {
    std::vector<std::string> alerts = AlertsOf(fault);
    std::ranges::transform(alerts, alerts.begin(), code);
    if (!fault.alert.name.empty()) {
      alerts[0] += StrCat(" (", code(fault.alert.comparison), " for ", fault.alert.duration, ")");
    }
    const std::vector<std::string> cells = {
        StrCat("[", code(fault.code), "](", fault.page.substr(fault.page.find('/') + 1), ")"),
        SeverityName(fault.severity),
        absl::StrReplaceAll(std::string(fault.meaning), {{"{}", "a member"}}) +
            kUnreadyTexts[static_cast<size_t>(fault.unready)],
        code(MetricOf(fault)), absl::StrJoin(alerts, ", ")};
    StrAppend(&table, "| ", absl::StrJoin(cells, " | "), " |\n");
  }
  ExpectGenerated(KVORUM_SOURCE_DIR "/docs/health.md", "features/health/catalog.cc. -->\n\n",
                  table);
}

TEST(FaultCatalogTest, EveryRiskHasAnAlertOnItsMetric) {
  // These depend on the client or compare settings, which no single member can observe.
  const std::set<std::string_view> unobservable = {"backup-partial",

                                                   "certificate-not-yet-valid",
                                                   "different-cluster",
                                                   "member-error",
                                                   "member-incomplete",
                                                   "member-refuses",
                                                   "member-relayed",
                                                   "members-unknown",
                                                   "removed-member",
                                                   "replacement-settings-differ",
                                                   "settings-differ",
                                                   "size-above-target",
                                                   "trust-differs"};
  const std::vector<std::string> rules = absl::StrSplit(ReadSource(kAlertsPath), "- alert: ");
  for (const Fault& fault : Faults()) {
    const std::vector<std::string> alerts = AlertsOf(fault);
    EXPECT_EQ(alerts.empty() && fault.severity != Severity::kNotice,
              unobservable.contains(fault.code))
        << fault.code;
    EXPECT_EQ(alerts.empty(), MetricOf(fault).empty()) << fault.code;
    for (const std::string& alert : alerts) {
      const auto defines = [&](const std::string& rule) {
        return rule.substr(0, rule.find_first_of(" \n")) == alert &&
               (alert != alerts.front() || rule.find(MetricOf(fault)) < rule.find(" for: "));
      };
      EXPECT_EQ(std::ranges::count_if(rules, defines), 1) << fault.code << ": " << alert;
    }
  }
}

TEST(FaultCatalogTest, EveryConditionHasARowWithItsMetricAndReadiness) {
  for (const server::ConditionType type : server::ConditionTypes()) {
    const Fault& fault = FaultOfCondition(server::ConditionName(type));
    ASSERT_EQ(fault.condition, server::ConditionName(type));
    EXPECT_EQ(!fault.metric.empty(), server::HasOwnMetric(type)) << fault.code;
    const bool unready = std::ranges::count(server::kUnreadyConditions, type) > 0;
    EXPECT_EQ(fault.unready, unready ? Unready::kYes : Unready::kNo) << fault.code;
  }
  EXPECT_EQ(FaultOfCondition("of_a_later_release").code, "member-error");
  EXPECT_EQ(FaultOfCondition("").code, "member-error");
}

TEST(FaultCatalogTest, TheRowsAreExactlyThoseOfTheRulesAndConditions) {
  std::set<std::string> used;
  for (const server::ConditionType type : server::ConditionTypes()) {
    used.emplace(FaultOfCondition(server::ConditionName(type)).code);
  }
  for (const auto& entry :
       std::filesystem::directory_iterator(KVORUM_SOURCE_DIR "/features/health")) {
    if (entry.path().stem() == "catalog") continue;
    const std::string source = ReadSource(entry.path());
    EXPECT_EQ(source.find(".code = \""), std::string::npos) << "Use NewFinding in " << entry;
    const std::vector<std::string> calls = absl::StrSplit(source, "NewFinding(");
    for (const std::string& call : std::span(calls).subspan(1)) {
      // Every second part of the first argument is a string literal.
      const std::vector<std::string> parts = absl::StrSplit(call.substr(0, call.find(',')), '"');
      for (size_t i = 1; i < parts.size(); i += 2) used.insert(parts[i]);
    }
  }
  for (const Fault& fault : Faults()) {
    EXPECT_EQ(used.erase(std::string(fault.code)), 1U) << fault.code << " is unused or repeated";
  }
  EXPECT_EQ(absl::StrJoin(used, " "), "") << "These codes have no row.";
}

}  // namespace
}  // namespace kvorum::health
