#pragma once
// MemberHistory replays the membership changes in the WAL of an etcd member, without a backend.
//
// Up to cluster version 3.5, etcd recovers its members in the same way: it loads the v2 store of
// the last `.snap` file and applies all later entries to it, even those that the bbolt file has
// applied. The member list in that file can lack promotions and removals.
//
// Follows etcd server/etcdserver/server.go (applyConfChange), in release 3.5.

#include <set>
#include <utility>

#include "base/raft_entry.h"
#include "base/status.h"
#include "proto/raft.pb.h"
#include "server/membership/member_table.h"

namespace kvorum::server {

class MemberHistory {
 public:
  explicit MemberHistory(MemberTable table) : table_(std::move(table)) {}

  // Corrects the table by the Raft configuration of the same index. See AlignWithConfState.
  Status Align(const raftpb::ConfState& state);

  enum class Outcome {
    kSame,
    // The entry updates a learner, which older releases then list as a voter. Raft's configuration
    // is the same in all releases.
    kLearnerUpdated,
    // The entry's effect on Raft's configuration depends on how such an update was applied.
    kAmbiguous,
  };
  // Returns true if Apply needs the data of this normal entry.
  static bool Needs(const LogEntry& entry);
  // Applies the next entry, if it concerns the members. Returns DataLoss if it is malformed.
  StatusOr<Outcome> Apply(const LogEntry& entry);

  const MemberTable& table() const { return table_; }

 private:
  StatusOr<Outcome> ApplyChange(const LogEntry& entry);
  void ApplyAttributes(const LogEntry& entry);

  MemberTable table_;
  std::set<MemberId> updated_learners_;  // Learners that etcd may regard as voters.
};

}  // namespace kvorum::server
