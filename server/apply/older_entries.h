#pragma once
// OlderEntries collects the applied entries that an older etcd release may have applied
// differently, including the v2 data that kvorum drops. The apply stage cannot tell which releases
// the other members run, so versions/older_cluster_check.h and versions/difference_reporter.h
// evaluate the findings.
//
// Threads: the On methods run on the apply stage. The others are thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"
#include "server/membership/etcd_releases.h"
#include "server/membership/v2_data.h"

namespace kvorum::server {

class ReplicatedState;

class OlderEntries {
 public:
  // One or more entries with the same difference. The details are those of the first entry.
  struct Finding {
    ReleaseDifference difference = ReleaseDifference::kNestedTxn;
    Index index;
    std::string request;       // The name of the request's field, such as "txn".
    std::string subject;       // The user, the role or the member ID.
    bool changes_keys = true;  // If false, no comparison of key hashes can show the difference.
    int64_t entries = 1;
  };

  // `state` must outlive this. `on_found` is called for each finding and when v2 data appears.
  OlderEntries(ReplicatedState& state, std::function<void()> on_found)
      : state_(state), on_found_(std::move(on_found)) {}

  void OnRejected(Index index, const etcdserverpb::InternalRaftRequest& request, Error error);
  // Reports a request that has raised or disarmed an alarm.
  void OnAlarmChanged(const etcdserverpb::AlarmRequest& request);
  void OnMemberChanged(Index index, const raftpb::ConfChange& change);
  void OnV2Request(const V2Request& request);
  // Reports a snapshot from the leader, with the JSON of its v2 store.
  void OnSnapshot(std::string_view v2_store);

  // Returns the findings since the last call.
  std::vector<Finding> TakeFindings();
  // Returns the first finding since the process started.
  std::optional<Finding> first_finding() const;
  // Returns the counts of the v2 data as text, or nullopt if there is none. There is none from
  // cluster version 3.6 on, because etcd 3.6 has no v2 API either.
  std::optional<std::string> DescribeV2Data() const;

 private:
  // Returns true if an alarm that etcd 3.5 no longer enforces has rejected `request`.
  bool IgnoresAlarm(const etcdserverpb::InternalRaftRequest& request, Error error) const;
  void Add(const Finding& finding);
  void ChangeV2Data(const std::function<void(V2Data&)>& change);

  ReplicatedState& state_;
  const std::function<void()> on_found_;
  // The only alarm type that etcd 3.5 enforces, or nullopt if it enforces all active alarms, as it
  // does after a start or a snapshot. Used only by the apply stage.
  std::optional<etcdserverpb::AlarmType> enforced_alarm_;

  mutable absl::Mutex mutex_;
  std::map<std::pair<ReleaseDifference, bool>, Finding> pending_ ABSL_GUARDED_BY(mutex_);
  std::optional<Finding> first_ ABSL_GUARDED_BY(mutex_);
  V2Data v2_data_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
