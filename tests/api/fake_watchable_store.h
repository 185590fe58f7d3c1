#pragma once
// A fake watch stage. It acknowledges creates and cancels immediately, and the test pushes other
// responses with Send.

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "mvcc/watch/watchable_store.h"

namespace kvorum::api {

class FakeWatchableStore final : public mvcc::WatchableStore {
 public:
  // If true, requests get no response, as if the stage had stopped.
  std::atomic<bool> mute{false};

  // Runs on the stream's event loop when a watch on the given key is created. May be null.
  std::function<void(const std::string&)> on_create;

  // Sends `response` on the only stream, and returns whether its sink accepted it.
  bool Send(mvcc::WatchResponse response);
  // Blocks until `count` streams are open.
  void AwaitStreams(size_t count);
  // Blocks until OnCapacityAvailable was called.
  void AwaitFreeSpace();
  std::vector<mvcc::WatchCreate> creates();

  // -- mvcc::WatchableStore --
  std::unique_ptr<mvcc::WatchStream> NewStream(mvcc::WatchSink* sink) override;
  void Attach(std::shared_ptr<const mvcc::WatchSource>) override {}
  void Publish(mvcc::EventBatch) override {}
  void Flush() override {}
  StatusOr<TimePoint> Step(TimePoint) override { return TimePoint::max(); }
  void Wait(TimePoint) override {}
  void Wake() override {}
  Revision delivered_revision() const override { return Revision(5); }
  Revision compacted_revision() const override { return Revision(-1); }
  mvcc::WatchStats stats() const override { return {}; }

 private:
  class Stream;

  absl::Mutex mutex_;
  std::set<Stream*> streams_;
  std::vector<mvcc::WatchCreate> creates_;
  bool capacity_signals_ = false;
};

}  // namespace kvorum::api
