#pragma once
// MemberTable: the current and the removed members, and the rules for validating and applying a
// configuration change. All members must reach the same result, so it depends only on the table and
// the change.
//
// Threads: a value type without locking. Follows etcd server/etcdserver/api/membership/cluster.go
// ValidateConfigurationChange.

#include <map>
#include <set>

#include "base/status.h"
#include "base/types.h"
#include "proto/raft.pb.h"
#include "server/errors.h"
#include "server/member.h"

namespace kvorum::server {

// Parses the context of a change; a removal has an empty one. Returns InvalidArgument if it is
// malformed, and DataLoss if its member ID differs from the change's.
StatusOr<ConfChangeContext> ContextOf(const raftpb::ConfChange& change);

struct MemberTable {
  std::map<MemberId, MemberInfo> members;
  std::set<MemberId> removed;  // These IDs can never be reused.
  int64_t max_learners = 1;

  // Returns the reason for rejecting the change, or kOk if the change is valid.
  Error Refusal(const raftpb::ConfChange& change, const ConfChangeContext& context) const;
  // Applies the change. REQUIRES: Refusal returned kOk.
  void Change(const raftpb::ConfChange& change, const ConfChangeContext& context);
  // Returns the Raft configuration, which is never a joint configuration.
  raftpb::ConfState conf_state() const;

 private:
  Error AddRefusal(MemberId id, const ConfChangeContext& context, bool as_learner) const;
  bool UrlTaken(const MemberInfo& member, bool by_others_only) const;
};

}  // namespace kvorum::server
