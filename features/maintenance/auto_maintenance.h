#pragma once
// AutoMaintenance is the job behind --auto-maintenance. It takes the three steps by which an
// operator recovers from the quota, when maintenance_policy.h calls for them:
//
//   compact      The leader compacts ahead of the auto-compaction schedule, but only up to the
//                retention boundary. Without auto-compaction it never compacts.
//   defragment   Each member defragments its own database.
//   disarm       While a NOSPACE alarm is active, each member polls the sizes and quotas of all
//                members. Once all are safely below their quotas, one member deactivates the
//                NOSPACE alarms, including those of removed members. Other alarms are left alone.
//
// A Kubernetes API server compacts the history itself; server/calls/proposer.h lets it do so during
// an alarm.
//
// It proposes only the requests that etcdctl would. Clearing the alarm on outdated sizes is
// harmless, because the next write that exceeds a quota raises it again.
//
// Step runs on the `timers` thread. It polls for the results of its requests, so their callbacks
// never refer to the job and may outlive it.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "features/maintenance/maintenance_policy.h"
#include "proto/raft_internal.pb.h"
#include "server/alarm/alarm_store.h"
#include "server/compaction/auto_compactor.h"
#include "server/config.h"
#include "server/health/peer_view.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/state/store_slot.h"
#include "server/wait/internal_call.h"

namespace kvorum::maintenance {

class AutoMaintenance final : public server::Job {
 public:
  // Intervals between checks while the database is changing, and while it is idle.
  static constexpr Duration kBusyInterval = std::chrono::milliseconds(100);
  static constexpr Duration kIdleInterval = std::chrono::seconds(1);
  // Interval between polls of the members during an alarm.
  static constexpr Duration kPollInterval = std::chrono::milliseconds(500);
  // The reason for which an alarm persists is logged after kFirstReportDelay, and then at this
  // interval.
  static constexpr Duration kFirstReportDelay = std::chrono::seconds(3);
  static constexpr Duration kReportInterval = std::chrono::seconds(30);
  // Clients can activate alarms for any number of member IDs.
  static constexpr size_t kMaxConcurrentDisarms = 64;

  // All pointers must outlive the last Step.
  struct Deps {
    const server::Config* config = nullptr;
    const server::StoreSlot* store = nullptr;
    const server::Membership* membership = nullptr;
    const server::AlarmStore* alarms = nullptr;
    const server::AutoCompactor* compactor = nullptr;  // Null if auto-compaction is off.
    server::PeerView* peers = nullptr;
    std::function<bool()> ready;  // Returns false while the WAL is being replayed.
    std::function<bool()> leads;
    std::function<bool()> lacks_space;
    std::function<Index()> applied;
    // These call back exactly once, on any thread.
    std::function<void(server::OnDone)> defragment;
    std::function<void(etcdserverpb::InternalRaftRequest, server::OnDone)> propose;
  };
  explicit AutoMaintenance(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;

 private:
  // The result of a request, which another thread delivers.
  template <typename T>
  class Pending;

  struct Action {
    std::shared_ptr<Pending<server::Error>> result;  // Null if the action is not in progress.
    TimePoint began;

    // Returns the callback that receives the result.
    server::OnDone Begin(TimePoint now);
    // Returns the result once, when it has arrived.
    std::optional<server::Error> TakeResult();
  };

  void StepCompaction(const SpaceState& space, Revision compacted, TimePoint now);
  void StepDefragmentation(const SpaceState& space, TimePoint now);
  void StepDisarm(const SpaceState& space, TimePoint now);
  // Requests the size of every member, and returns the responses once all have arrived.
  std::optional<std::vector<MemberSpace>> PollMembers(const SpaceState& space);
  void BeginDisarm(TimePoint now);
  void FinishDisarm();
  // Returns this member's position among all members.
  size_t Rank() const;

  const Deps deps_;
  int64_t last_in_use_bytes_ = 0;
  TimePoint busy_until_;

  EarlyCompactionPolicy compaction_policy_;
  Action compaction_;
  DefragmentPolicy defragment_policy_;
  Action defragmentation_;

  std::optional<Index> alarm_index_;  // The applied index when the current alarm was first seen.
  server::PeerQuery query_;
  TimePoint next_poll_ = TimePoint::min();
  TimePoint next_report_;
  std::vector<std::pair<MemberId, Action>> disarms_;  // By the member that the alarm names.
};

}  // namespace kvorum::maintenance
