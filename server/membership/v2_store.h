#pragma once
// Reads the JSON of etcd's v2 store, which is the payload of a `.snap` file and of a snapshot
// message. v2_store_json.h writes it.
//
// Up to cluster version 3.5, this store is the authority on the membership. The buckets `members`
// and `members_removed` of those releases can lack promotions, attributes and removals.
//
// Follows etcd server/etcdserver/api/v2store and api/membership/storev2.go.

#include <string>
#include <string_view>

#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "proto/raft.pb.h"
#include "server/membership/member_table.h"
#include "server/membership/v2_data.h"

namespace kvorum::server {

struct V2Store {
  MemberTable table;
  std::string cluster_version;  // For example "3.5.0". Empty if none has been decided.
  V2Data data;

  // Returns true if `table` takes precedence over the members in the bbolt file.
  bool has_authority() const;
};

// Returns DataLoss if the JSON or a member in it is malformed.
StatusOr<V2Store> ParseV2Store(std::string_view json);

// Makes `table` agree with the Raft configuration of the same index, which decides quorums: it sets
// the learner flags, and marks the members that `state` lacks as removed. Returns DataLoss if
// `state` has a member that `table` lacks.
Status AlignWithConfState(const raftpb::ConfState& state, MemberTable* table);

// Replaces the buckets `members` and `members_removed` with `table`, in the backend's batch.
Status ReplaceMembers(const MemberTable& table, mvcc::Backend& backend);

}  // namespace kvorum::server
