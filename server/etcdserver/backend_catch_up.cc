#include "server/etcdserver/backend_catch_up.h"

#include <span>
#include <utility>

#include "base/check.h"
#include "server/apply/batch_growth.h"
#include "server/apply/entry_applier.h"
#include "server/apply/uber_applier.h"
#include "server/bootstrap/bootstrap.h"
#include "server/state/replicated_state.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

Status CatchUpBackend(const Config& config, const Dependencies& deps, MemberId self,
                      std::unique_ptr<mvcc::Backend> backend, const wal::RetainedEntries& entries) {
  auto membership = std::make_unique<Membership>(self, config.max_learners);
  RETURN_IF_ERROR(membership->Load(*backend));
  ASSIGN_OR_RETURN(const std::unique_ptr<ReplicatedState> state,
                   ReplicatedState::Open(std::move(backend), std::move(membership), config,
                                         *deps.clock, deps.new_random()));
  const std::shared_ptr<mvcc::Store> store = state->store().Get();
  CHECK_EQ(store->opened_at().index, entries.after.index);
  UberApplier requests(*state, config.quota_backend_bytes);
  const WaitList no_waiters(*deps.clock);
  EntryApplier applier(requests, state->membership(), no_waiters);

  // A compaction is only scheduled here. The member carries out the last one once it runs.
  const auto apply = [&](std::span<const LogEntry> batch) -> Status {
    AppliedBatch applied;
    BatchGrowth growth(*store);
    for (const LogEntry& entry : batch) {
      applier.Apply(entry, store->backend().batch(), &applied);
      applied.results.clear();  // A response may hold many previous values.
      if (&entry != &batch.back() && !growth.NeedsCommit(*store)) continue;
      mvcc::CommitPosition position{.index = entry.index, .term = entry.term};
      if (!applied.conf_changes.empty()) {
        position.conf_state = EncodeConfStateJson(state->membership().conf_state());
      }
      RETURN_IF_ERROR(store->Commit(position));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(wal::ReadRetainedEntries(*deps.env, DataPaths::Of(config).wal, entries, apply));
  return store->backend().Flush();
}

}  // namespace kvorum::server
