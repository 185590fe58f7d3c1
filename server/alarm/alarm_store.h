#pragma once
// AlarmStore: the cluster's active alarms, as of the last applied entry. An alarm is a pair of a
// member ID and a type, and stays active until that exact pair is deactivated. Alarms are kept in
// memory for readers and persisted in the `alarm` bucket.
//
// Threads: call Load before the stages start or on the apply stage, and Activate and Deactivate on
// the apply stage. Get, Any and Has are thread-safe.
// Follows etcd server/etcdserver/api/v3alarm/alarms.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <set>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "proto/rpc.pb.h"

namespace kvorum::server {

class AlarmStore {
 public:
  AlarmStore() = default;
  AlarmStore(const AlarmStore&) = delete;
  AlarmStore& operator=(const AlarmStore&) = delete;

  // Replaces the in-memory alarms with the backend's. Returns DataLoss if a record is malformed.
  Status Load(mvcc::Backend& backend);

  // Activates an alarm. Idempotent. REQUIRES: `type` is not NONE.
  void Activate(MemberId member, etcdserverpb::AlarmType type, mvcc::Batch& batch);
  // Returns false if the alarm was not active.
  bool Deactivate(MemberId member, etcdserverpb::AlarmType type, mvcc::Batch& batch);

  // Returns the active alarms of `type`, or all of them if `type` is NONE.
  std::vector<etcdserverpb::AlarmMember> Get(etcdserverpb::AlarmType type) const;
  // Returns true if an alarm of `type` is active for any member.
  bool Any(etcdserverpb::AlarmType type) const;
  // Returns true if an alarm of `type` is active for `member`.
  bool Has(MemberId member, etcdserverpb::AlarmType type) const;

 private:
  // The type comes first, so that alarms of one type are adjacent.
  using Key = std::pair<int, MemberId>;

  mutable absl::Mutex mutex_;
  std::set<Key> alarms_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
