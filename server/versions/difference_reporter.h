#pragma once
// DifferenceReporter reports the findings of server/apply/older_entries.h, unless every member is
// known to run a release without the difference.
//
// Each report is logged and counted. A difference in keys starts the comparison of key hashes,
// which raises the CORRUPT alarm on proof. No hash covers v2 data, users, roles or members, so
// those differences raise ConditionType::kStateDiverged.
//
// Step runs on the `timers` thread.

#include <string>
#include <vector>

#include "base/clock.h"
#include "server/apply/older_entries.h"
#include "server/conditions.h"
#include "server/corruption/corruption_checks.h"
#include "server/stages/job_stage.h"
#include "server/versions/version_monitor.h"

namespace kvorum::server {

class DifferenceReporter final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(250);

  // All pointers must outlive this.
  struct Deps {
    VersionMonitor::Deps members;
    OlderEntries* entries = nullptr;
    Conditions* conditions = nullptr;
    CorruptionChecks* corruption = nullptr;
  };
  explicit DifferenceReporter(const Deps& deps) : deps_(deps) {}

  TimePoint Step(TimePoint now) override;

 private:
  void Report(const OlderEntries::Finding& finding, const MemberVersions& versions);
  void Raise(const std::string& subject, std::string detail) const;
  // These raise or clear a condition, and return true while it is active.
  bool UpdateV2Condition() const;
  bool UpdateLearnerConditions();

  const Deps deps_;
  std::vector<OlderEntries::Finding> findings_;  // These wait for `versions_`.
  VersionQuery versions_;
  std::vector<std::string> learners_;  // The subjects of the conditions about learners.
};

}  // namespace kvorum::server
