#pragma once
// The catalog of faults has one row for each finding of `kvorumctl status` and the console.
//
// The rules (diagnosis_rules.h) decide whether a fault is present. They override its severity,
// remedy or page only where these depend on the cluster. The simple alerts in deploy/monitoring and
// the table in docs/health.md are generated from the rows; see CONTRIBUTING.md#add-a-fault.

#include <span>
#include <string_view>

namespace kvorum::health {

enum class Severity {
  kNotice,    // Needs no action now.
  kWarning,   // The cluster serves, but needs attention.
  kCritical,  // The cluster rejects requests, will soon, or has inconsistent data.
};

// Returns "notice", "warning" or "critical".
const char* SeverityName(Severity severity);

// Says whether /readyz fails on the affected member.
enum class Unready { kNo, kYes, kIfReadsTimeOut };

// The preconditions of a remedy, as bits. diagnosis_remedies.cc lists the faults that break them.
inline constexpr unsigned kNeedsQuorum = 1;
inline constexpr unsigned kNeedsKeys = 2;     // It reads or deletes keys, or disarms all alarms.
inline constexpr unsigned kNeedsRestart = 4;  // It may restart a working member.

// Says whether an alert fires for each member, or once for the highest value in the cluster.
enum class AlertScope { kPerMember, kPerCluster };

// An alert on a fault's metric. It has the fault's remedy, page and severity, or warns of a notice.
struct SimpleAlert {
  std::string_view name;
  AlertScope scope = AlertScope::kPerMember;
  std::string_view comparison;
  std::string_view duration;
  std::string_view summary;  // A Prometheus template.
};

struct Fault {
  std::string_view code;
  Severity severity = Severity::kWarning;
  std::string_view page;
  // For a condition, this also begins the finding's summary, and "{}" names the members at fault.
  std::string_view meaning;
  std::string_view remedy;  // "{id}" stands for the ID of the first member at fault.
  unsigned needs = 0;
  // The case in which the member must be replaced, as "If ...". The rest depends on the cluster.
  std::string_view replace_if;
  // The server::ConditionName, if members detect the fault by themselves.
  std::string_view condition;
  // The summary of a condition that names no member. If it is empty, the reporter is at fault.
  std::string_view anonymous;
  Unready unready = Unready::kNo;
  std::string_view metric;  // The default for a condition is its kvorum_health_condition series.
  SimpleAlert alert;
  std::string_view other_alerts;  // The names of alerts defined elsewhere, separated by spaces.
};

std::span<const Fault> Faults();

// These return the row "member-error" for an unknown name, such as a later release's condition.
const Fault& FaultWithCode(std::string_view code);
const Fault& FaultOfCondition(std::string_view condition);

}  // namespace kvorum::health
