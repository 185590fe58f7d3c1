#pragma once
// LocalSnapshots decides when this member takes a Raft snapshot, and waits until the store is
// durable up to it.
//
// A snapshot at index S means that the WAL entries up to S are no longer needed. The index,
// ConfState and members are captured together, right after the batch that reached S is committed to
// the store. The store is then flushed, and the snapshot goes to the WAL stage only once the store
// is durable up to S. At most one snapshot is pending.
//
// While the cluster version is that of the previous release, a member may be replaced by etcd of
// that release. For that case versions/snap_db_keeper.h maintains a bbolt file that covers the
// last snapshot. A snapshot is then due immediately, because that etcd cannot replay the earlier
// entries.
//
// Runs on the apply stage. Follows etcd server/etcdserver/server.go
// snapshotIfNeededAndCompactRaftLog.

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/types.h"
#include "server/membership/membership.h"
#include "server/stages/wal_stage.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class LocalSnapshots {
 public:
  // The thresholds for a snapshot, counted from the previous snapshot at index `last`.
  struct Options {
    uint64_t entries = 0;  // A snapshot is due after more than this many entries.
    uint64_t bytes = 0;    // It is also due after this many bytes (server/stages/log_retention.h).
    Index last;
    uint64_t bytes_since_last = 0;
  };
  // `save` receives each snapshot once the store is durable up to it. The references must outlive
  // this.
  LocalSnapshots(const Options& options, const StoreSlot& store, const Membership& membership,
                 std::function<void(WalStage::LocalSnapshot)> save);

  // Reports that a batch of `bytes` Raft log bytes, ending at `applied`, is committed to the store.
  void OnCommitted(Index applied, Term term, uint64_t bytes);
  // Reports that the cluster version was set. Call it before OnCommitted for the same batch.
  void OnClusterVersion() {
    if (membership_.allows_older_etcd()) Want();
  }
  // Forces a snapshot at the next commit, regardless of the thresholds. Thread-safe.
  void Want() { wanted_.store(true); }
  // Makes a snapshot due once `index` is applied. Unlike Want, it does not replace a pending
  // snapshot, so frequent calls cannot postpone every one. Thread-safe.
  void WantAt(Index index) { wanted_at_.store(index.value()); }
  // Reports that a flush of the store has completed.
  void OnFlushed();
  // Reports that a snapshot from the leader has replaced the store.
  void OnInstalled(Index index);

 private:
  bool IsDue(Index applied) const;

  const Options options_;
  const StoreSlot& store_;
  const Membership& membership_;
  const std::function<void(WalStage::LocalSnapshot)> save_;
  Index last_;
  uint64_t bytes_;  // Bytes applied since the last or the pending snapshot.
  std::atomic<bool> wanted_ = false;
  std::atomic<uint64_t> wanted_at_ = UINT64_MAX;
  std::optional<raftpb::Snapshot> pending_;  // Waits for the store's flush.
};

}  // namespace kvorum::server
