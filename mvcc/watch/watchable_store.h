#pragma once
// WatchableStore is the watch stage. It turns the store's event batches into watch responses.
//
// Its inputs are stream requests and, as the store's EventSink, the event batches of the apply
// stage in revision order, interleaved with compactions and store replacements. It pushes
// WatchResponses into each stream's WatchSink. Step(now) does a bounded amount of work on the
// calling thread and must not be called concurrently. The stage's thread runs this loop:
//
//   while (!stopping) watch.Wait(*watch.Step(clock.Now()));
//
// Every watch is in one of four groups, of which the first three are named as in etcd:
//   synced    It has received every event up to the delivered revision and is fed from the batches.
//   unsynced  It is behind, and catches up by reading from the store. Many watches share one scan.
//   victim    Its sink was full. It holds at most one response, which is retried when the sink has
//             capacity. It then becomes unsynced or synced.
//   deferred  Its next revision is so large that it needs a delivery of its own (watch_memory.h).
//
// Invariants:
//   1. A watch receives its events in revision order, without duplicates or gaps, until it is
//      cancelled. All of its events for one revision are in one response.
//   2. The `created` response precedes every event of that watch.
//   3. A progress response carries revision R only after all events <= R of the watches that it
//      covers have been pushed. R is the stage's delivered revision, never the store's revision.
//   4. A compaction never cancels a synced watch, however far this stage lags behind the store.
//      Compactions take effect here in queue order, and the caller holds back the Compactor until
//      compacted_revision() has reached them.
//   5. The apply stage never waits for this stage. When the event queue exceeds its byte limit,
//      batches are dropped and only their revisions are recorded. The stage later reads those rows
//      from the store, in one scan for all synced watches. It reads a large deletion likewise.
//
// Attach and Publish run on the apply thread, and Step and Wait on the stage's thread. NewStream,
// Wake, the accessors and WatchStream's methods are thread-safe. While that thread is in Wait,
// Flush delivers small batches itself, unless they need a read of the store.
//
// The stage only decides which watch receives which event. All responses refer to the same encoded
// row, and the event loop of each stream's connection frames and sends them.
//
// api/ checks permissions (before Create, and through CancelIf when they change) and splits
// responses into fragments.
//
// Follows etcd server/storage/mvcc/watchable_store.go, watcher.go, watcher_group.go and
// server/etcdserver/api/v3rpc/watch.go.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/random.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/watch/watch_source.h"

namespace kvorum::mvcc {

// Maximum number of distinct revisions in a response (etcd's watchBatchMaxRevs).
inline constexpr int kMaxRevisionsPerWatchResponse = 1000;
// A response ends at the next revision boundary once its events reach this size.
inline constexpr int64_t kMaxWatchResponseBytes = 8 << 20;
// Maximum number of watches that share one catch-up scan. Each further group of them reads the
// history again.
inline constexpr int kMaxWatchersPerScan = 8192;
// The watch_id in responses to failed creates and to manual progress requests.
inline constexpr int64_t kInvalidWatchId = -1;

struct WatchCreate {
  std::string key;          // An empty key means "\0", as in etcd.
  std::string range_end;    // Empty for a single key, or "\0" for all keys >= `key`.
  Revision start_revision;  // 0 starts after the store's current revision.
  int64_t watch_id = 0;     // 0 lets the stage assign an ID.
  bool no_put = false;      // The NOPUT filter.
  bool no_delete = false;   // The NODELETE filter.
  bool prev_kv = false;
  bool progress_notify = false;
  bool fragment = false;
  // If not empty, the create fails with this reason, in order with the stream's other requests.
  std::string refusal;
};

struct WatchEvent {
  bool is_delete = false;
  SharedBytes kv;       // An encoded mvccpb.KeyValue. A delete has only key and mod_revision.
  SharedBytes prev_kv;  // Encoded like `kv`. Empty if not requested, absent or compacted.
};

struct WatchResponse {
  int64_t watch_id = 0;
  Revision revision;  // The header revision; 0 if a compaction cancelled the watch.
  bool created = false;
  bool canceled = false;
  Revision compact_revision;  // If > 0, the compaction that cancelled the watch.
  std::string cancel_reason;
  bool may_fragment = false;  // True if the watch allows api/ to split this response.
  std::vector<WatchEvent> events;

  // Returns the memory that the response occupies in a queue.
  int64_t ByteSize() const;
};

// Receives the responses of one stream. api/ implements it as a queue limited to 128 responses and
// in bytes. The stage calls it while holding the stream's leaf lock, so an implementation must only
// enqueue and signal, and never call back into its WatchStream.
class WatchSink {
 public:
  virtual ~WatchSink() = default;

  // Queues an event, progress or cancellation response. If the queue is full, returns false and
  // leaves `response` unchanged; the sink then calls WatchStream::OnCapacityAvailable() once it is
  // at most half full. An empty queue accepts a response of any size.
  virtual bool TrySend(WatchResponse&& response) = 0;

  // Reports the result of a request. It is called exactly once for each Create, Cancel and
  // RequestProgress, in order, with nullopt if there is nothing to send (unknown ID or unknown
  // progress). The response shares the queue with those of TrySend and is never rejected. The
  // sink's owner applies backpressure instead: it stops reading the client's requests while more
  // than a few (16 in etcd) are outstanding.
  virtual void Respond(std::optional<WatchResponse> response) = 0;
};

// One client stream, with its own watch IDs and sink. Requests take effect on the stage, in order.
// Thread-safe.
//
// The destructor cancels all watches of the stream, and the sink is not accessed after it returns.
// It blocks for at most one running TrySend or Respond, because it clears the sink pointer under
// the mutex that those calls hold.
class WatchStream {
 public:
  virtual ~WatchStream() = default;

  // Creates a watch. The response has `created` and the ID. For a negative start_revision, a
  // refusal, an empty range or a duplicate ID, it has `created`, `canceled`, watch_id -1 and etcd's
  // message in cancel_reason.
  virtual void Create(WatchCreate create) = 0;
  // Cancels a watch. The response has `canceled`, or is nullopt for an unknown ID. No event of the
  // watch follows it.
  virtual void Cancel(int64_t watch_id) = 0;
  // CancelIf cancels each watch for whose range `reason` returns a non-empty string, which becomes
  // the cancel_reason. It does not call WatchSink::Respond. `reason` runs on the stage's thread.
  using CancelReason = std::function<std::string(std::string_view key, std::string_view range_end)>;
  virtual void CancelIf(CancelReason reason) = 0;
  // Responds with watch_id -1 and the delivered revision if the stream has watches and all of them
  // have received every event up to that revision. Otherwise the response is nullopt.
  virtual void RequestProgress() = 0;

  // Called by the sink when it has capacity again after TrySend returned false.
  virtual void OnCapacityAvailable() = 0;
};

struct WatchOptions {
  // Maximum size of queued event batches. Further batches are dropped (invariant 5).
  int64_t event_queue_bytes = 64 << 20;
  // Interval between progress responses for watches with progress_notify. Each stream adds up to
  // 10% of jitter.
  Duration progress_interval = std::chrono::minutes(10);
};

struct WatchStats {
  int64_t streams = 0;
  int64_t watchers = 0;
  int64_t slow_watchers = 0;  // Unsynced watchers and victims.
  int64_t events_sent = 0;
  int64_t batches_dropped = 0;
};

class WatchableStore : public EventSink {
 public:
  // `random` provides the jitter for progress notifications and is used only on the stage's thread.
  // It must outlive the stage, and the stage must outlive its streams. Pass the result to the store
  // as its EventSink, and then pass the store to Attach.
  static std::unique_ptr<WatchableStore> New(Random* random, const WatchOptions& options = {});

  // Sets the store from which the stage reads the current revision, catch-up rows and previous
  // values. Stream requests wait for the first Attach. A later Attach, after a snapshot is
  // installed, takes effect in queue order: watches that need revisions of the new store become
  // unsynced and read them from it. Null releases the store, and requests wait again.
  virtual void Attach(std::shared_ptr<const WatchSource> source) = 0;

  // `sink` must outlive the stream.
  virtual std::unique_ptr<WatchStream> NewStream(WatchSink* sink) = 0;

  // Does a bounded amount of work. Returns the time of the next call: `now` if work remains, the
  // next progress tick, or TimePoint::max(). An error is a storage failure, and the member must
  // stop.
  virtual StatusOr<TimePoint> Step(TimePoint now) = 0;
  // Blocks until there is input, Wake() is called or the steady clock reaches `deadline`.
  virtual void Wait(TimePoint deadline) = 0;
  // Makes the running or next Wait return.
  virtual void Wake() = 0;

  // Returns the revision up to which all events have been pushed to the synced watches.
  virtual Revision delivered_revision() const = 0;
  // Returns the last compaction that this stage has processed.
  virtual Revision compacted_revision() const = 0;
  virtual WatchStats stats() const = 0;
};

}  // namespace kvorum::mvcc
