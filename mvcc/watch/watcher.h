#pragma once
// Watcher is the state of one watch. Its stream owns it, and only the watch stage
// (watch_stage.h) accesses it.

#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watchable_store.h"

namespace kvorum::mvcc {

struct WatchStreamCore;

// The group that a watcher belongs to. WatchStage makes all transitions.
enum class WatcherState {
  kSynced,    // Up to date. Entered at creation, after catch-up or from kVictim.
  kUnsynced,  // Missing revisions. Entered at creation, on a store switch or from kVictim.
  kVictim,    // A slow watcher. It waits for capacity in its stream's send queue, which rejected
              // its response or, while it was unsynced, that of another watcher.
  kDeferred,  // Its next revision needs a delivery of its own (watch_memory.h).
  kGone,      // Cancelled by a compaction or CancelIf, and notified. Only its ID is still in use.
};

struct Watcher {
  // Constant after creation.
  WatchStreamCore* stream = nullptr;
  int64_t id = 0;
  uint64_t serial = 0;  // Unique within the stage. Breaks ties among unsynced watchers.
  std::string key;
  std::string range_end;  // See KeyRange::end.
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  bool progress_notify = false;
  bool fragment = false;
  // The lowest revision that a progress response may report: the revision in the `created` header,
  // or the requested start revision.
  Revision progress_from;

  WatcherState state = WatcherState::kUnsynced;
  // The next revision needed. Earlier events were sent, are in `held` or do not match the watch.
  Revision min_revision;
  // True if no event was sent since the last progress tick.
  bool quiet = true;
  // The response that the send queue rejected. Null for a victim that only waits for queue
  // capacity.
  std::unique_ptr<WatchResponse> held;
  std::list<Watcher*>::iterator list_position;  // Valid in the states kVictim and kDeferred.
  // In state kDeferred, the memory for its next revision, or 0 until that has been measured.
  int64_t needed_bytes = 0;
  TimePoint waits_until;
  // The number of revisions that filled the last catch-up response, or 0 if it was not full.
  int64_t full_span = 0;

  // Events collected for the next response. Used only during one delivery.
  std::vector<WatchEvent> collected;
  int collected_revisions = 0;
  int64_t collected_bytes = 0;
  Revision collected_last;
  // The number and the size of the events before those of `collected_last`.
  size_t earlier_events = 0;
  int64_t earlier_bytes = 0;
  // Set when the response is full, to the revision at which the next response starts.
  Revision more_from;

  // The watcher's position in its WatcherGroup.
  std::vector<Watcher*>* siblings = nullptr;
  size_t slot = 0;

  KeyRange range() const { return {.key = key, .end = range_end}; }
  bool Wants(EventType type) const { return type == EventType::kPut ? !no_put : !no_delete; }
};

}  // namespace kvorum::mvcc
