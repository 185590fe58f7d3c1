#include "net/http/io_loop.h"

#include <absl/synchronization/notification.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/system/system_error.hpp>

#include "base/check.h"
#include "base/strings.h"

namespace kvorum::http {

namespace asio = boost::asio;

namespace {

// Throws as Asio does, for IoLoop::New to catch.
asio::posix::stream_descriptor NewEventFd(asio::io_context* context) {
  asio::posix::stream_descriptor descriptor(*context);
  const int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (fd < 0) throw boost::system::system_error(errno, boost::system::system_category());
  boost::system::error_code error;
  descriptor.assign(fd, error);
  if (error) {
    close(fd);
    throw boost::system::system_error(error);
  }
  return descriptor;
}

std::shared_ptr<IoLoop> NewOrEnd() {
  StatusOr<std::shared_ptr<IoLoop>> loop = IoLoop::New();
  CHECK_OK(loop.status());
  return *std::move(loop);
}

}  // namespace

class IoLoop::WakeupFd {
 public:
  // `on_wakeup` runs on the loop's thread. Multiple calls of Wake are coalesced.
  WakeupFd(asio::io_context* context, std::function<void()> on_wakeup)
      : descriptor_(NewEventFd(context)),
        fd_(descriptor_.native_handle()),
        on_wakeup_(std::move(on_wakeup)) {
    Listen();
  }
  // Any thread.
  void Wake() { CHECK_EQ(eventfd_write(fd_, 1), 0); }
  // Stops waiting on the eventfd.
  void Close() {
    closed_ = true;
    descriptor_.cancel();
  }

 private:
  void Listen() {
    descriptor_.async_wait(asio::posix::stream_descriptor::wait_read,
                           [this](boost::system::error_code error) {
                             if (error) return;
                             eventfd_t wakeups = 0;
                             eventfd_read(fd_, &wakeups);
                             on_wakeup_();
                             if (!closed_) Listen();
                           });
  }

  asio::posix::stream_descriptor descriptor_;
  const int fd_;  // The same descriptor, which any thread may write to.
  const std::function<void()> on_wakeup_;
  bool closed_ = false;
};

// Each context has one thread. With more, Beast's timeouts would need strands.
IoLoop::IoLoop()
    : context_(std::make_unique<asio::io_context>(1)),
      wakeup_fd_(std::make_unique<WakeupFd>(context_.get(), [this] { RunPosted(); })) {}

StatusOr<std::shared_ptr<IoLoop>> IoLoop::New() {
  try {
    return std::shared_ptr<IoLoop>(new IoLoop);
  } catch (const boost::system::system_error& error) {
    return absl::ResourceExhaustedError(StrCat("cannot create an event loop: ", error.what()));
  }
}

IoLoop::~IoLoop() = default;

void IoLoop::Run() {
  while (true) {
    context_->run();
    context_->restart();
    // Something may have been posted between the last callback and now.
    if (RunPosted()) continue;
    absl::MutexLock lock(&mutex_);
    ended_ = posted_.empty();
    if (ended_) return;
  }
}

bool IoLoop::RunPosted() {
  std::vector<std::function<void()>> posted;
  {
    absl::MutexLock lock(&mutex_);
    posted.swap(posted_);
    wakeup_pending_ = false;
  }
  for (std::function<void()>& work : posted) std::exchange(work, nullptr)();
  return !posted.empty();
}

bool IoLoop::Post(std::function<void()> work) {
  {
    absl::MutexLock lock(&mutex_);
    if (ended_) return false;
    posted_.push_back(std::move(work));
    if (std::exchange(wakeup_pending_, true)) return true;
  }
  Wake();
  return true;
}

// The loop's own thread needs no system call to wake itself.
void IoLoop::Wake() {
  if (finishing() || context_->get_executor().running_in_this_thread()) {
    asio::post(*context_, [this] { RunPosted(); });
  } else {
    wakeup_fd_->Wake();
  }
}

bool IoLoop::PostAndWait(const std::function<void()>& work) {
  absl::Notification done;
  const bool posted = Post([&] {
    work();
    done.Notify();
  });
  if (posted) done.WaitForNotification();
  return posted;
}

void IoLoop::Finish() {
  Post([this] {
    if (finishing_.exchange(true)) return;
    for (const std::weak_ptr<Closable>& one : std::exchange(tracked_, {})) {
      if (const auto closable = one.lock()) closable->Close();
    }
    wakeup_fd_->Close();
    Wake();  // Runs work whose eventfd wakeup is now lost.
  });
}

// Removes expired entries whenever the list has doubled, for amortized O(1) cost.
void IoLoop::Track(std::weak_ptr<Closable> closable) {
  if (finishing()) {
    Post([closable = std::move(closable)] {
      if (const auto late = closable.lock()) late->Close();
    });
    return;
  }
  if (tracked_.size() >= sweep_at_) {
    std::erase_if(tracked_, [](const auto& one) { return one.expired(); });
    sweep_at_ = std::max(kFirstSweep, 2 * tracked_.size());
  }
  tracked_.push_back(std::move(closable));
}

IoThread::IoThread(const std::string& name)
    : loop_(NewOrEnd()), thread_([loop = loop_] { loop->Run(); }) {
  pthread_setname_np(thread_.native_handle(), name.c_str());
}

IoThread::~IoThread() { Stop(); }

void IoThread::Stop() {
  if (!thread_.joinable()) return;
  loop_->Finish();
  thread_.join();
}

class Timer::Shot final : public Closable, public std::enable_shared_from_this<Shot> {
 public:
  Shot(IoLoop* loop, std::function<void()> work)
      : loop_(loop->shared_from_this()), timer_(loop->context()), work_(std::move(work)) {}

  void Start(Duration delay) {
    timer_.expires_after(delay);
    timer_.async_wait([self = shared_from_this()](boost::system::error_code) {
      if (self->work_) std::exchange(self->work_, nullptr)();
    });
  }
  void Close() override {
    work_ = nullptr;
    timer_.cancel();
  }

 private:
  const std::shared_ptr<IoLoop> loop_;  // outlives the timer
  asio::steady_timer timer_;
  std::function<void()> work_;
};

Timer::Timer(IoLoop* loop) : loop_(loop) {}

Timer::~Timer() { Cancel(); }

void Timer::After(Duration delay, std::function<void()> work) {
  Cancel();
  if (loop_->finishing()) return;
  shot_ = std::make_shared<Shot>(loop_, std::move(work));
  loop_->Track(shot_);
  shot_->Start(delay);
}

void Timer::Cancel() {
  if (shot_ != nullptr) std::exchange(shot_, nullptr)->Close();
}

}  // namespace kvorum::http
