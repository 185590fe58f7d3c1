#pragma once
// Replica is a temporary copy of a cluster's replicated state, to which it applies entries as a
// member does. It runs on the caller's thread, including the removal of compacted revisions.
//
// It has no quota, expires no lease, and is not a member, so any member may be removed. The member
// settings that affect stored state come with each entry.

#include <cstdint>
#include <memory>
#include <string>

#include "base/raft_entry.h"
#include "base/status.h"
#include "features/backup/format/segment.h"
#include "features/backup/restore/restore.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/store/compaction.h"
#include "server/apply/entry_applier.h"
#include "server/apply/uber_applier.h"
#include "server/state/replicated_state.h"
#include "server/wait/wait_list.h"

namespace kvorum::backup {

class Replica {
 public:
  // Downloads and imports `base` in the request's work directory, where it replaces the files of an
  // earlier replica. Returns DataLoss if the file is invalid or does not match its name. `request`
  // must outlive the result.
  static StatusOr<std::unique_ptr<Replica>> Load(const RestoreRequest& request,
                                                 const BaseName& base);
  // Opens the flushed store-0 of `store`. It uses only the Env, the clock and the memory limit of
  // `request`, which must outlive the result.
  static StatusOr<std::unique_ptr<Replica>> Open(const RestoreRequest& request,
                                                 const mvcc::StoreDirOptions& store);
  // Closes a settled replica, and moves its backend to the request's `backend_output`.
  static Status KeepBackend(std::unique_ptr<Replica> replica);

  // Applies the entry after index(). Returns FailedPrecondition, and changes nothing, for an entry
  // on which a member would exit.
  Status Apply(const LogEntry& entry, const ApplySettings& settings);
  // Returns true if enough is pending that the caller should call Settle.
  bool NeedsSettling() const;
  // Commits the applied entries and carries out all scheduled compactions.
  Status Settle();

  Index index() const { return index_; }
  Term term() const { return term_; }
  const mvcc::Store& store() const { return *store_; }
  server::ReplicatedState& state() { return *state_; }

 private:
  // Raises the TTL of a new lease to a minimum that, unlike the lessor's, may change at any entry.
  class MinimumTtlApplier final : public server::Applier {
   public:
    explicit MinimumTtlApplier(server::Applier* next) : next_(*next) {}
    void set_seconds(int64_t seconds) { seconds_ = seconds; }
    server::ApplyResult Apply(const etcdserverpb::InternalRaftRequest& request,
                              const server::ApplyContext& context) override;

   private:
    server::Applier& next_;
    int64_t seconds_ = 0;
  };

  Replica(const RestoreRequest& request, std::unique_ptr<server::ReplicatedState> state,
          const mvcc::CommitPosition& position);

  Status Commit();
  Status FinishCompactions();

  const RestoreRequest& request_;
  const std::unique_ptr<server::ReplicatedState> state_;
  const std::shared_ptr<mvcc::Store> store_;
  mvcc::Compactor compactor_;
  server::UberApplier applier_;
  MinimumTtlApplier minimum_ttl_{&applier_};
  const server::WaitList no_waiters_;
  server::EntryApplier entries_;
  Index index_;
  Term term_;
  server::AppliedBatch batch_;  // The entries since the last commit.
  uint64_t batch_bytes_ = 0;
};

}  // namespace kvorum::backup
