#pragma once
// SimulatedBackup gives every member a continuous backup on a faulty target, and checks it:
//
//   1. A write becomes restorable within kMaxLoss. Time counts while a running leader has applied
//      the write and its target is healthy. After a fault of the target, the leader's backoff does
//      not count either, nor does the leader's wait to recognize its timeline, or a time in which
//      its disk adds a second or more to an operation.
//   2. A member records no gap while it has its whole Raft log.
//   3. Restores equal the state that the cluster had, both from the objects at a random moment, as
//      if all hosts had been lost then, and from those at the end.
//   4. The timeline that the leader reports as current restores the cluster's state, whichever
//      BackupAccident has struck. No restore mixes two histories, and every object uses the key.
//
// After an accident that has damaged the target, only the second and the fourth property hold.

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "features/backup/target.h"
#include "tests/sim/backup/backup_accident.h"
#include "tests/sim/backup/faulty_target.h"
#include "tests/sim/check/checkers.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class SimulatedBackup final : public Node::Backup {
 public:
  static constexpr Duration kMaxLoss = std::chrono::seconds(5);

  // The arguments must outlive this. REQUIRES: the cluster has not started.
  SimulatedBackup(const Settings* settings, SimulatedCluster* cluster, Checkers* checkers);

  // Starts the faults of the target, which last as long as those of the cluster.
  void StartFaults();
  // Returns true if the backup has every revision that a member had applied at the first call,
  // and the leader has reported that for longer than the interval of its checks.
  bool CaughtUp();
  // REQUIRES: CaughtUp has returned true.
  void CheckRestores();

  const backup::Target* OnStart(Node& node) override;
  Clock* ClockFor(Node& node, Clock* clock) override { return accident_.ClockFor(node, clock); }
  void OnLogLine(Node& node, std::string_view msg) override;

 private:
  // A position that a leader had applied.
  struct Write {
    Index index;
    Revision revision;
    Duration seen_at{0};  // The value of healthy_time_ at that moment.
  };
  struct Uploader {
    int failing_jobs = 0;
    bool received_snapshot = false;
    // The time as leader that does not count yet, because the process has no timeline.
    Duration search_time_left{0};
  };

  // Checks the first property, and schedules its next run.
  void WatchLoss();
  bool IsRestorable(const Write& write);
  // Returns the timeline of a leader that reports every revision as restorable, or "".
  std::string CurrentTimeline() const;
  void CheckReportedTimeline(backup::ObjectStore& store);
  void Require(const Status& status);

  const Settings& settings_;
  SimulatedCluster& cluster_;
  Scheduler& scheduler_;
  Checkers& checkers_;
  Draw draw_;
  FaultyTarget target_;
  const backup::Schedule schedule_;
  backup::KeyRing keys_;
  BackupAccident accident_;
  std::deque<backup::Target> targets_;  // One for each run of a member.
  std::vector<Uploader> uploaders_;     // By node.

  Duration healthy_time_{0};
  Revision last_seen_{1};
  std::deque<Write> unchecked_;
  Write restorable_;  // The end of the backup at the last listing.
  Write final_;
  std::string reported_;  // The last result of CurrentTimeline, and when it first had that value.
  Duration reported_since_{0};
  std::unique_ptr<backup::ObjectStore> at_disaster_;
};

}  // namespace kvorum::sim
