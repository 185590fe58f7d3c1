#pragma once
// A WatchStream consists of a handle, which api/ owns, and a core, which the stage uses.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "mvcc/watch/watch_inbox.h"
#include "mvcc/watch/watchable_store.h"
#include "mvcc/watch/watcher.h"

namespace kvorum::mvcc {

// State shared by the handle and the stage. `sink` is only used under `mutex`, and Close clears it
// under the same mutex, so the sink is never accessed after Close returns.
struct WatchStreamCore {
  explicit WatchStreamCore(WatchSink* sink) : sink(sink) {}

  // These forward to the WatchSink. A closed stream accepts and discards every response.
  bool TrySend(WatchResponse&& response);
  void Respond(std::optional<WatchResponse> response);
  void Close();

  // Returns the next unused watch ID from an increasing counter.
  int64_t TakeAutoId();

  absl::Mutex mutex;
  WatchSink* sink ABSL_GUARDED_BY(mutex);

  // True while a kCapacityAvailable request is queued.
  std::atomic<bool> capacity_signalled{false};

  // The stage's thread only.
  std::map<int64_t, std::unique_ptr<Watcher>> watchers;
  std::list<Watcher*> victims;  // In the order in which they became victims.
  int64_t next_auto_id = 0;
  uint64_t serial = 0;
  Duration tick_period{0};
  TimePoint next_tick;
};

// `inbox` must outlive the stream.
std::unique_ptr<WatchStream> NewWatchStream(WatchSink* sink, WatchInbox* inbox);

}  // namespace kvorum::mvcc
