#include "server/space/disk_space.h"

#include <memory>

#include "base/log/log.h"
#include "server/bootstrap/received_snapshot.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

constexpr Duration kPurgeInterval = std::chrono::seconds(30);
constexpr Duration kFlushInterval = std::chrono::seconds(30);
// A disk is nearly full if it has less free space than this many WAL segments.
constexpr uint64_t kNearlyFullSegments = 2;

}  // namespace

DiskSpace::DiskSpace(const Deps& deps)
    : deps_(deps),
      guard_({.env = deps.env,
              .paths = DataPaths::Of(*deps.config),
              .store = &deps.state->store(),
              .clock = deps.clock,
              .log = deps.wal,
              .segment_bytes = deps.config->log_bounds.segment_bytes,
              .on_low =
                  [this] {
                    FlushSoon();
                    wal_purger_.RunSoon();
                  }}),
      wal_purger_(
          {.env = deps.env,
           .paths = DataPaths::Of(*deps.config),
           .max_wals = deps.config->max_wals,
           .needs = [this] { return WalNeeds(); },
           .next_segment_fits = [this](uint64_t free) { return guard_.NextSegmentFits(free); },
           .request_snapshot =
               [this](Index index) {
                 deps_.snapshots->WantAt(index);
                 deps_.apply->RequestCommit();
               }}) {}

void DiskSpace::AddPurgers(JobStage& maintenance) {
  maintenance.Add(wal_purger_);
  maintenance.Add([this](TimePoint now) { return PurgeFiles(now); });
}

void DiskSpace::AddFlush(JobStage& maintenance) {
  flush_job_ = &maintenance.Add([this](TimePoint now) { return FlushStore(now); });
}

std::string DiskSpace::Shortage() const {
  std::string shortage = guard_.Shortage();
  if (shortage.empty() && deps_.raft->facts().disk_full) {
    return "etcdserver: no space left on the disk";
  }
  return shortage;
}

bool DiskSpace::NearlyFull() const {
  const uint64_t threshold = kNearlyFullSegments * deps_.config->log_bounds.segment_bytes;
  bool nearly_full = false;
  for (const auto& [part, bytes] : guard_.usage().free_bytes()) {
    nearly_full |= part == "wal" ? !guard_.NextSegmentFits(bytes) : bytes < threshold;
  }
  return nearly_full;
}

WalPurger::Needs DiskSpace::WalNeeds() const {
  ReplicatedState& state = *deps_.state;
  const bool for_rollback = deps_.config->snap_db_on_stop || state.membership().allows_older_etcd();
  // Partly filled pages make a bbolt file up to twice as large as its records.
  const auto file_bytes = 2 * static_cast<uint64_t>(state.store()->size_in_use_bytes());
  return {.applied = deps_.apply->applied(),
          .first_locked = deps_.wal->first_locked_segment(),
          .followers_from = deps_.raft->first_index(),
          .extensions_from = deps_.extensions->FirstNeededEntry(),
          .spare_bytes = deps_.wal->spare_bytes(),
          .export_bytes = for_rollback || deps_.config->keep_snap_db ? file_bytes : 0,
          .for_rollback = for_rollback};
}

TimePoint DiskSpace::PurgeFiles(TimePoint now) {
  Env& env = *deps_.env;
  const DataPaths paths = DataPaths::Of(*deps_.config);
  const Status purged =
      wal::snap::PurgeSnapFiles(env, paths.snap, deps_.config->max_snapshots).status();
  if (!purged.ok()) LOG_WARN("failed to purge files", {"error", purged});
  // Removes received snapshot files that Raft did not use, once the flushed store covers them.
  const StatusOr<Index> flushed = deps_.state->store()->backend().FlushedIndex();
  if (flushed.ok()) {
    const Status removed =
        RemoveReceivedSnapshots(env, paths, [&flushed](Index index) { return index <= *flushed; });
    if (!removed.ok()) LOG_WARN("failed to purge files", {"error", removed});
  }
  return now + kPurgeInterval;
}

TimePoint DiskSpace::FlushStore(TimePoint now) {
  // The flush would fail and stop all writes, which can continue until the memtable is full.
  if (deps_.conditions->Has(ConditionType::kDiskFailing, kNoAccessSubject)) {
    return now + kFlushInterval;
  }
  const std::shared_ptr<mvcc::Store> store = deps_.state->store().Get();
  mvcc::Backend& backend = store->backend();
  const StatusOr<Index> flushed = backend.FlushedIndex();
  Status status = flushed.status();
  if (flushed.ok() && *flushed < deps_.apply->applied()) status = backend.RequestFlush();
  if (!status.ok()) LOG_WARN("failed to flush the backend", {"error", status});
  return now + kFlushInterval;
}

}  // namespace kvorum::server
