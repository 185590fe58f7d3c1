#pragma once
// EntryApplier decodes a Raft entry and dispatches it. An empty entry starts a term, a
// configuration change goes to Membership, and any other entry is a request for the Applier.
//
// Every entry that an etcd member can write is applied, including v2 requests (legacy_request.h).
// etcd_differences.h and older_requests.h list where the results differ. Like etcd, the process
// exits on an entry that does not parse, or on a request without a header or of an unknown kind.
// Other members may have applied such an entry, so skipping it would make this member diverge.
//
// Runs on the apply stage. Follows etcd server/etcdserver/server.go apply, applyEntryNormal.

#include <optional>
#include <vector>

#include "base/raft_entry.h"
#include "mvcc/backend/backend.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/apply/applier.h"
#include "server/extension/apply_observer.h"
#include "server/membership/membership.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class OlderEntries;

// The work that remains after a batch of entries is committed to the store.
struct AppliedBatch {
  std::vector<WaitList::Result> results;
  // IDs of the results whose responses must wait until the NOSPACE alarm is applied.
  std::vector<uint64_t> raise_no_space;
  // A membership change to report to Raft, with node ID 0 if it was rejected.
  struct ConfChange {
    Index index;
    raftpb::ConfChange change;
  };
  std::vector<ConfChange> conf_changes;
  // The terms of the empty entries. Each term begins with one, and can have more.
  std::vector<Term> terms_started;
  bool compacted = false;
  bool cluster_version_set = false;
};

class EntryApplier {
 public:
  // All must outlive this. `observers` and `older` may be null.
  EntryApplier(Applier& applier, Membership& membership, const WaitList& wait_list,
               const ApplyObservers* observers = nullptr, OlderEntries* older = nullptr)
      : applier_(applier),
        membership_(membership),
        wait_list_(wait_list),
        observers_(observers),
        older_(older) {}

  // Applies `entry` to `batch` and the store, and adds the follow-up work to `out`.
  void Apply(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out);

 private:
  void ApplyNormal(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out);
  void ApplyConfChange(const LogEntry& entry, mvcc::Batch& batch, AppliedBatch* out);
  ApplyResult ApplyRequest(const LogEntry& entry, const etcdserverpb::InternalRaftRequest& request,
                           const ApplyContext& context, mvcc::Batch& batch);

  Applier& applier_;
  Membership& membership_;
  const WaitList& wait_list_;
  const ApplyObservers* const observers_;
  OlderEntries* const older_;
  // True if the member was converted from etcd 3.4 (server/auth/logged_password.h).
  const bool hashes_passwords_ = membership_.cluster_version().starts_with("3.4.");
};

}  // namespace kvorum::server
