#pragma once
// Membership: the cluster's members, the cluster version and the downgrade state, as of the last
// applied entry.
//
// The state is kept in memory for readers and persisted in the buckets `members`, `members_removed`
// and `cluster`, in the same write batch as the entry that changed it. The Raft configuration is
// derived from it: every member that is not a learner is a voter.
//
// Threads: call Load before the stages start or on the apply stage, and the Apply methods on the
// apply stage. The other methods are thread-safe.
// Follows etcd server/etcdserver/api/membership/cluster.go.

#include <absl/base/thread_annotations.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/threads/sharded_mutex.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"
#include "proto/membership.pb.h"
#include "proto/raft.pb.h"
#include "server/errors.h"
#include "server/member.h"
#include "server/membership/member_table.h"

namespace kvorum::server {

// A client enables a downgrade before the members are replaced with the previous minor release.
struct Downgrade {
  bool enabled = false;
  std::string target_version;  // For example "3.6.0". Empty unless enabled.
};

class Membership {
 public:
  // `self` is the local member. `max_learners` limits the number of learners in the cluster.
  explicit Membership(MemberId self, int64_t max_learners = 1)
      : self_(self), table_{.members = {}, .removed = {}, .max_learners = max_learners} {}
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  // Replaces the in-memory state with the backend's. Fails if a record is malformed. Returns
  // FailedPrecondition if the cluster version is newer than this server's, because the server might
  // not understand the cluster's entries.
  Status Load(mvcc::Backend& backend);
  // Loads one record and ignores it if it is not about membership. Errors are as for Load.
  Status LoadRow(const mvcc::Iterator& row);

  // Applies a committed change. A value other than Error::kOk means that the change was rejected:
  // nothing has changed, and the caller must pass the change to Raft with node ID 0. Returns the
  // error of ContextOf if the context is invalid.
  StatusOr<Error> ApplyConfChange(const raftpb::ConfChange& change, mvcc::Batch& batch);
  void ApplyAttributes(const membershippb::ClusterMemberAttrSetRequest& request,
                       mvcc::Batch& batch);
  // Also sets the storage version, which follows the cluster version.
  void ApplyClusterVersion(const std::string& version, mvcc::Batch& batch);
  void ApplyDowngrade(const membershippb::DowngradeInfoSetRequest& request, mvcc::Batch& batch);

  // Returns the members, sorted by ID.
  std::vector<MemberInfo> Members() const;
  size_t member_count() const;
  std::optional<MemberInfo> Find(MemberId id) const;
  // Returns false for a member that is not known yet, so the restrictions on learners do not apply.
  bool IsLearner(MemberId id) const;
  bool IsRemoved(MemberId id) const;
  // Returns the IDs of removed members, which can never be reused.
  std::vector<MemberId> Removed() const;
  // Returns the last kRecentRemovals members whose removal this process has applied, oldest first.
  static constexpr size_t kRecentRemovals = 4;
  std::vector<MemberId> RecentlyRemoved() const;
  // Returns a version such as "3.7.0", or an empty string if none has been decided yet.
  std::string cluster_version() const;
  // Returns AllowsOlderEtcd of the cluster version.
  bool allows_older_etcd() const;
  Downgrade downgrade() const;
  // Returns the schema version, such as "3.7.0", or an empty string if the backend records none.
  std::string storage_version() const;
  // Returns a copy of the member table, on which changes can be tried out.
  MemberTable Table() const;
  // Returns the Raft configuration, which is derived from the members and is never joint.
  raftpb::ConfState conf_state() const;
  MemberId self() const { return self_; }

 private:
  Status ReadRow(const mvcc::Iterator& row) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status ReadClusterVersion(std::string_view version) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Change(const raftpb::ConfChange& change, const ConfChangeContext& context,
              mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemberId self_;
  mutable ShardedMutex mutex_;  // Every RPC calls IsLearner.
  MemberTable table_ ABSL_GUARDED_BY(mutex_);
  std::vector<MemberId> recently_removed_ ABSL_GUARDED_BY(mutex_);
  std::string cluster_version_ ABSL_GUARDED_BY(mutex_);
  Downgrade downgrade_ ABSL_GUARDED_BY(mutex_);
  std::string storage_version_ ABSL_GUARDED_BY(mutex_);
};

// Returns the change that adds or promotes a voter. server/member.h encodes its `context`.
raftpb::ConfChange AddVoter(MemberId id, std::string context);

// Returns the value of `confState` in the meta bucket, which is Go's JSON for a raftpb.ConfState.
std::string EncodeConfStateJson(const raftpb::ConfState& state);
// Returns DataLoss if the JSON is malformed.
StatusOr<raftpb::ConfState> ParseConfStateJson(std::string_view json);

// Returns major * 1000 + minor, such as 3007 for "3.7.1", or nullopt for an invalid version.
std::optional<int> ParseMinorVersion(std::string_view version);

// Returns true for 3.5 and 3.6, where etcd of that release may be a member or replace one.
bool AllowsOlderEtcd(const std::string& cluster_version);

}  // namespace kvorum::server
