#include "server/tls/stream.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include "base/check.h"

namespace kvorum::server::tls {
namespace {

using Error = Stream::Error;

// Drives the handshake to completion. The stream and its session must outlive the handshake, unless
// the socket is closed first.
void StepHandshake(Stream* stream, std::function<void(Error)> done) {
  const Progress progress = stream->session()->Handshake();
  if (progress == Progress::kDone) return done({});
  if (progress != Progress::kWantRead && progress != Progress::kWantWrite) {
    return done(Stream::kTlsFailed());
  }
  const auto what =
      progress == Progress::kWantRead ? Stream::Socket::wait_read : Stream::Socket::wait_write;
  stream->socket().async_wait(what, [stream, done = std::move(done)](Error error) mutable {
    if (error) return done(error);
    if (!stream->socket().is_open()) return done(boost::asio::error::operation_aborted);
    StepHandshake(stream, std::move(done));
  });
}

}  // namespace

void Stream::Handshake(std::unique_ptr<Session> session, std::function<void(Error)> done) {
  CHECK(session_ == nullptr);
  session_ = std::move(session);
  boost::asio::post(get_executor(), [this, done = std::move(done)]() mutable {
    if (!socket_.is_open()) return done(boost::asio::error::operation_aborted);
    StepHandshake(this, std::move(done));
  });
}

void Stream::Close() {
  if (session_ != nullptr && socket_.is_open()) session_->SendEnd();
  Error ignored;
  socket_.close(ignored);
}

size_t Stream::TryWrite(const BufferArray& buffers) {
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

Stream::Step Stream::ReadOnce(const boost::asio::mutable_buffer& buffer) {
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

}  // namespace kvorum::server::tls
