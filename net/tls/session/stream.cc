#include "net/tls/session/stream.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <chrono>
#include <tuple>

#include <boost/asio/steady_timer.hpp>

#include "base/backoff.h"
#include "base/check.h"

namespace kvorum::tls {
namespace {

using Error = Stream::Error;

// The intervals between checks for the end of a reload.
constexpr BackoffPolicy kReloadPolls = {.min = std::chrono::milliseconds(1),
                                        .max = std::chrono::milliseconds(32)};

// Drives a handshake to completion. The stream must outlive it.
class HandshakeDriver : public std::enable_shared_from_this<HandshakeDriver> {
 public:
  HandshakeDriver(Stream* stream, std::function<void(Error)> done, Stream::Scheduler schedule)
      : stream_(*stream), done_(std::move(done)), schedule_(std::move(schedule)) {}

  void Start() {
    if (stream_.session()->WaitsForReload()) return StartAfter(polls_.Next(kReloadPolls));
    if (schedule_) return StepWhen(Stream::Socket::wait_read);
    boost::asio::post(stream_.get_executor(), [self = shared_from_this()] { self->Step(); });
  }

 private:
  // A timer is used because the reload can outlast the event loop, and so must not post to it.
  void StartAfter(Duration poll) {
    auto timer = std::make_shared<boost::asio::steady_timer>(stream_.get_executor(), poll);
    timer->async_wait([self = shared_from_this(), timer](Error) {
      if (!self->stream_.socket().is_open()) {
        return self->done_(boost::asio::error::operation_aborted);
      }
      self->Start();
    });
  }
  void StepWhen(Stream::Socket::wait_type event) {
    stream_.socket().async_wait(event, [self = shared_from_this()](Error error) {
      if (error) return self->done_(error);
      if (!self->schedule_) return self->Step();
      self->schedule_([self] { self->Step(); });
    });
  }
  void Step() {
    if (!stream_.socket().is_open()) return done_(boost::asio::error::operation_aborted);
    switch (stream_.session()->Handshake()) {
      case Progress::kDone:
        return done_({});
      case Progress::kWantRead:
        return StepWhen(Stream::Socket::wait_read);
      case Progress::kWantWrite:
        return StepWhen(Stream::Socket::wait_write);
      default:
        return done_(Stream::kTlsFailed());
    }
  }

  Stream& stream_;
  const std::function<void(Error)> done_;
  const Stream::Scheduler schedule_;
  Backoff polls_;
};

}  // namespace

void Stream::Handshake(std::unique_ptr<Session> session, std::function<void(Error)> done,
                       Scheduler schedule) {
  CHECK(session_ == nullptr);
  session_ = std::move(session);
  std::make_shared<HandshakeDriver>(this, std::move(done), std::move(schedule))->Start();
}

void Stream::Close() {
  if (session_ != nullptr) session_->Detach();
  const absl::MutexLockMaybe lock(mutex_.get());
  if (session_ != nullptr && socket_.is_open()) session_->SendEnd();
  Error ignored;
  std::ignore = socket_.close(ignored);
}

size_t Stream::TryWrite(const BufferArray& buffers) {
  const absl::MutexLockMaybe lock(mutex_.get());
  if (!socket_.is_open()) return 0;  // The descriptor may have been reused.
  if (session_ != nullptr) return Transfer</*kReading=*/false, BufferArray>{this, buffers}.Once().n;
  std::array<iovec, std::tuple_size_v<BufferArray>> chunks;
  for (size_t i = 0; i < buffers.size(); ++i) {
    chunks[i] = {.iov_base = const_cast<void*>(buffers[i].data()), .iov_len = buffers[i].size()};
  }
  msghdr message = {};
  message.msg_iov = chunks.data();
  message.msg_iovlen = chunks.size();
  const ssize_t sent = sendmsg(socket_.native_handle(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
  return sent < 0 ? 0 : static_cast<size_t>(sent);
}

Stream::Step Stream::ReadOnce(const boost::asio::mutable_buffer& buffer, bool readable) {
  const absl::MutexLock lock(mutex_.get());
  if (!readable && session_->exhausted()) return {.progress = Progress::kWantRead};
  Step step;
  step.progress = session_->Read(static_cast<char*>(buffer.data()), buffer.size(), &step.n);
  return step;
}

Stream::Step Stream::WriteOnce(const boost::asio::const_buffer& buffer) {
  Step step;
  step.progress = session_->Write(static_cast<const char*>(buffer.data()), buffer.size(), &step.n);
  return step;
}

Error Stream::ToError(Progress progress) {
  switch (progress) {
    case Progress::kDone:
      return {};
    case Progress::kEnd:
      return boost::asio::error::eof;
    default:
      return kTlsFailed();
  }
}

}  // namespace kvorum::tls
