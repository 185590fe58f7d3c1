#pragma once
// WalProgress tells which applied entries are durable in this member's WAL.
//
// A member can apply a committed entry before its own sync (docs/design/early-apply.md). Any
// component that saves applied state in the member's directories, or reads applied entries back
// from the WAL, must first check here that the WAL covers them.
//
// An index alone identifies an applied entry, because entries that replace a tail of the log are
// applied only after their sync. For a later index, Covers tells nothing about the entries that
// are not applied yet.
//
// All methods are thread-safe. The mutex is a leaf lock.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <limits>

#include "base/threads/cond_var.h"
#include "base/types.h"

namespace kvorum::server {

class WalProgress {
 public:
  // Records that the durable log ends at `last`, which is lower than before after a truncation.
  void SetSynced(Index last);
  // Records whether the WAL cannot advance, because it waits for space, has failed or has stopped.
  void SetHalted(bool halted);

  Index synced() const;
  bool Covers(Index applied) const { return applied <= synced(); }
  // Blocks until the WAL covers `applied`. Returns false if the WAL is halted before that. The
  // thread of the WAL stage must not call it for an entry that it has yet to sync.
  [[nodiscard]] bool Wait(Index applied) const;

 private:
  mutable absl::Mutex mutex_;
  mutable CondVar changed_;
  // Until the first SetSynced, all applied entries were read from the WAL.
  Index synced_ ABSL_GUARDED_BY(mutex_){std::numeric_limits<uint64_t>::max()};
  bool halted_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::server
