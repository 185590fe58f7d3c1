#pragma once
// Extracts from a request what the audit log says about it. Fields are copied by name, so a field
// that is added to a request stays out of the log until it is added here.

#include <optional>

#include "features/audit/record.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/apply/applier.h"

namespace kvorum::audit {

// Returns nullopt for requests that are not audited, such as lease checkpoints. Without `applied`,
// the operations are all that the request could execute, in both branches of each txn. With the
// result of a successful request, they are those that were executed, without deletes that removed
// nothing. Compares and prev_kv count as reads. The result points into both arguments.
std::optional<Subject> SubjectOf(const etcdserverpb::InternalRaftRequest& request,
                                 const server::ApplyResult* applied = nullptr);
Subject SubjectOf(const etcdserverpb::TxnRequest& txn);
Subject SubjectOf(const raftpb::ConfChange& change);

}  // namespace kvorum::audit
