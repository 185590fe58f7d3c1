#pragma once
// EventLoops is the set of event loops that serve clients. Their threads are named "loop-N".

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <deque>

#include "api/async/event_loop.h"

namespace kvorum::api {

class EventLoops {
 public:
  // `count` must be at least 1.
  explicit EventLoops(size_t count);

  size_t size() const { return loops_.size(); }
  EventLoop& operator[](size_t index) { return loops_[index]; }

  void Start();
  // Stops the threads. REQUIRES: no coroutine will move to another loop.
  void Finish();

  // Runs `work` on the thread of one loop, after the handlers already posted to its io(), and waits
  // for it. Must not be called on a loop's thread.
  void RunOn(size_t index, absl::FunctionRef<void()> work);
  // Does the same on each loop in turn, and passes the loop's index.
  void RunOnEach(absl::FunctionRef<void(size_t)> work);

 private:
  std::deque<EventLoop> loops_;
};

}  // namespace kvorum::api
