#include "api/async/event_loops.h"

#include <string>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "base/check.h"
#include "base/threads/notification.h"

namespace kvorum::api {

EventLoops::EventLoops(size_t count) {
  CHECK(count > 0);
  for (size_t i = 0; i < count; ++i) loops_.emplace_back("loop-" + std::to_string(i));
}

void EventLoops::Start() {
  for (EventLoop& loop : loops_) loop.Start();
}

void EventLoops::Finish() {
  for (EventLoop& loop : loops_) loop.Finish();
}

void EventLoops::RunOn(size_t index, absl::FunctionRef<void()> work) {
  Notification done;
  boost::asio::post(loops_[index].io(), [&] {
    work();
    done.Notify();
  });
  done.Wait();
}

void EventLoops::RunOnEach(absl::FunctionRef<void(size_t)> work) {
  for (size_t i = 0; i < size(); ++i) RunOn(i, [&] { work(i); });
}

}  // namespace kvorum::api
