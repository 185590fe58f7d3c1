#pragma once
// ReplicatedState: owns all state that results from applying the Raft log. The parts are opened in
// dependency order: members, users, alarms and leases first, then the key-value store, which
// attaches keys to their leases, and then the watches. The apply stage writes the state, and any
// thread may read it.
//
// It also forwards the backend's flush notifications, which arrive on a background thread, to
// stages that are created after it and destroyed before it.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/store/store.h"
#include "mvcc/watch/watchable_store.h"
#include "server/alarm/alarm_store.h"
#include "server/auth/auth_store.h"
#include "server/config.h"
#include "server/lease/lessor.h"
#include "server/membership/membership.h"
#include "server/memory_limit.h"
#include "server/state/store_slot.h"
#include "server/state/wal_progress.h"

namespace kvorum::server {

class ReplicatedState {
 public:
  // `membership` was loaded from `backend`. `clock` and `memory` must outlive the result.
  static StatusOr<std::unique_ptr<ReplicatedState>> Open(std::unique_ptr<mvcc::Backend> backend,
                                                         std::unique_ptr<Membership> membership,
                                                         const Config& config, const Clock& clock,
                                                         std::unique_ptr<Random> random,
                                                         MemoryLimit* memory = &NoMemoryLimit());
  ~ReplicatedState();

  Membership& membership() { return *membership_; }
  AlarmStore& alarms() { return alarms_; }
  AuthStore& auth() { return auth_; }
  Lessor& lessor() { return lessor_; }
  StoreSlot& store() { return store_; }
  const StoreSlot& store() const { return store_; }
  mvcc::WatchableStore& watches() { return *watches_; }
  // The flushes of every store wait for this object, which the WAL stage must update.
  WalProgress& wal_progress() { return *wal_progress_; }

  // Replaces the store with one on `backend`. Reloads members, alarms, users and leases, then opens
  // the store and publishes it to readers and watches. Blocks for about 1 us per record. After an
  // error, the state is undefined. Call only on the apply stage.
  Status Replace(std::unique_ptr<mvcc::Backend> backend);
  // Replaces the store with a placeholder that keeps only its statistics, so that no new reader
  // gets the store until Replace. Call only on the apply stage.
  Status UsePlaceholderStore();
  // Returns a pointer that expires once the last opened store has freed its memory and closed its
  // files. A weak pointer to the store expires before that. Call only on the apply stage.
  std::weak_ptr<void> store_lifetime() const { return store_lifetime_; }

  // Sets a callback that runs after each flush of the backend, on any thread. An empty function
  // clears it. When this returns, the previous callback is no longer running.
  void SetFlushListener(std::function<void()> listener);

 private:
  // Shared with the backend's flush callback, which may outlive ReplicatedState.
  struct FlushSlot {
    absl::Mutex mutex;
    std::function<void()> listener ABSL_GUARDED_BY(mutex);
  };

  ReplicatedState(const Config& config, const Clock& clock, std::unique_ptr<Random> random,
                  std::unique_ptr<TokenProvider> tokens);

  LessorOptions LeaseOptions(const Config& config) const;
  Status OpenStore(std::unique_ptr<mvcc::Backend> backend);

  const int64_t row_cache_bytes_;
  const size_t load_batch_bytes_;
  const std::vector<std::string> counted_prefixes_;
  const std::unique_ptr<Random> random_;  // Used by the watch stage.
  const std::shared_ptr<FlushSlot> flush_slot_ = std::make_shared<FlushSlot>();
  const std::shared_ptr<WalProgress> wal_progress_ = std::make_shared<WalProgress>();
  std::unique_ptr<Membership> membership_;
  AlarmStore alarms_;
  AuthStore auth_;
  Lessor lessor_;
  std::unique_ptr<mvcc::WatchableStore> watches_;
  std::weak_ptr<void> store_lifetime_;
  StoreSlot store_;  // The watch stage and readers share ownership of the store.
};

}  // namespace kvorum::server
