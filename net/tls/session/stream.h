#pragma once
// Stream: a connected socket, with or without TLS, that satisfies the AsyncReadStream and
// AsyncWriteStream requirements of Asio and Beast.
//
// Without TLS it adds no system call to the socket. At most one read and one write may be pending,
// and they may overlap. Close completes pending operations with operation_aborted. After a read or
// a write has failed, every later one fails too. The stream may be moved only while no operation is
// pending.
//
// A TLS error is reported as kTlsFailed, and session()->error() has the message. The end of the
// stream is boost::asio::error::eof, with or without close_notify.
//
// Threads: use it on the executor's threads, one at a time. TryWrite is an exception.

#include <absl/synchronization/mutex.h>

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include <boost/asio/async_result.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/compose.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/post.hpp>

#include "net/tls/session/session.h"

namespace kvorum::tls {

class Stream {
 public:
  using Socket = boost::asio::generic::stream_protocol::socket;
  using executor_type = Socket::executor_type;
  using Error = boost::system::error_code;

  explicit Stream(Socket socket) : socket_(std::move(socket)) {}
  Stream(Stream&&) = default;
  Stream& operator=(Stream&&) noexcept = default;

  executor_type get_executor() { return socket_.get_executor(); }
  Socket& socket() { return socket_; }
  // Returns null for a plaintext stream.
  Session* session() { return session_.get(); }
  // See Session::draining.
  bool draining() const { return session_ != nullptr && session_->draining(); }
  // Transfers the session to a caller that continues without a Stream. No operation may be pending.
  std::unique_ptr<Session> ReleaseSession() { return std::move(session_); }

  // Runs `step` later, on the stream's thread, or destroys it.
  using Scheduler = std::function<void(std::function<void()> step)>;
  // Performs the handshake. All later reads and writes go through `session`. There is no timeout;
  // the caller enforces one by calling Close. A server may pass `schedule`, which then receives
  // each CPU-intensive step as soon as its input has arrived.
  void Handshake(std::unique_ptr<Session> session, std::function<void(Error)> done,
                 Scheduler schedule = nullptr);
  // Closes the socket. With TLS, it first sends close_notify.
  void Close();

  // The buffers of one gathered write.
  using BufferArray = std::array<boost::asio::const_buffer, 3>;
  // Writes as much as possible without blocking and returns the number of bytes. After 0, the
  // caller must retry the same bytes with async_write_some, which waits for the socket and reports
  // errors. No write may be pending. Any thread may call it, also during a read or Close.
  size_t TryWrite(const BufferArray& buffers);

  // Handlers have the signature void(Error, size_t), and are never invoked inline by these calls.
  template <typename Buffers, typename Token>
  auto async_read_some(const Buffers& buffers, Token&& token) {
    return Initiate<true>(buffers, std::forward<Token>(token));
  }
  template <typename Buffers, typename Token>
  auto async_write_some(const Buffers& buffers, Token&& token) {
    return Initiate<false>(buffers, std::forward<Token>(token));
  }

  // Returns the error code that reports a failure of the TLS session.
  static Error kTlsFailed() { return boost::system::errc::make_error_code(kFailedCode); }

 private:
  static constexpr auto kFailedCode = boost::system::errc::protocol_error;
  // Small buffers of one write are coalesced into one TLS record of up to this size.
  static constexpr size_t kRecordBytes = 16384;

  struct Step {
    Progress progress = Progress::kDone;
    size_t n = 0;
  };

  template <bool kReading, typename Buffers>
  struct Transfer;
  template <bool kReading, typename Buffers>
  struct PlainTransfer;

  template <bool kReading, typename Buffers, typename Token>
  auto Initiate(const Buffers& buffers, Token&& token);

  // Unless the socket is known to be `readable`, this skips a read that would probably be empty.
  Step ReadOnce(const boost::asio::mutable_buffer& buffer, bool readable);
  Step WriteOnce(const boost::asio::const_buffer& buffer);

  static Error ToError(Progress progress);

  Socket socket_;
  std::unique_ptr<Session> session_;
  // Excludes TryWrite from reads of the session and from Close. Null after a move.
  std::unique_ptr<absl::Mutex> mutex_ = std::make_unique<absl::Mutex>();
  Error read_error_;   // Used without TLS.
  Error write_error_;  // Used without TLS.
};

// Repeats an earlier error instead of using the socket again. After an error or an EOF, Asio waits
// for a new edge-triggered epoll event before it retries, and a dead socket raises none.
template <bool kReading, typename Buffers>
struct Stream::PlainTransfer {
  Stream* stream;
  Buffers buffers;

  template <typename Self>
  void operator()(Self& self) {
    Socket& socket = stream->socket_;
    const Buffers copy = buffers;  // Moving `self` moves this object.
    if (const Error error = last_error()) {
      boost::asio::post(socket.get_executor(),
                        [self = std::move(self), error]() mutable { self.complete(error, 0); });
    } else if constexpr (kReading) {
      socket.async_read_some(copy, std::move(self));
    } else {
      socket.async_write_some(copy, std::move(self));
    }
  }
  template <typename Self>
  void operator()(Self& self, Error error, size_t n) {
    if (error && error != boost::asio::error::operation_aborted) last_error() = error;
    self.complete(error, n);
  }

  Error& last_error() { return kReading ? stream->read_error_ : stream->write_error_; }
};

template <bool kReading, typename Buffers>
struct Stream::Transfer {
  Stream* stream;
  Buffers buffers;
  Step step{};
  bool first = true;

  template <typename Self>
  void operator()(Self& self, Error error = {}) {
    if (!first && step.progress != Progress::kWantRead && step.progress != Progress::kWantWrite) {
      return self.complete(ToError(step.progress), step.n);  // Posted below.
    }
    if (first && !stream->socket_.is_open()) {  // The handler must not run inline.
      first = false;
      step.progress = Progress::kWantRead;
      return boost::asio::post(stream->get_executor(), std::move(self));
    }
    if (!error && !stream->socket_.is_open()) error = boost::asio::error::operation_aborted;
    if (error) return self.complete(error, 0);
    step = Once();
    const bool within_initiation = std::exchange(first, false);
    if (step.progress == Progress::kWantRead) {
      stream->socket_.async_wait(Socket::wait_read, std::move(self));
    } else if (step.progress == Progress::kWantWrite) {
      stream->socket_.async_wait(Socket::wait_write, std::move(self));
    } else if (within_initiation) {
      boost::asio::post(stream->get_executor(), std::move(self));
    } else {
      self.complete(ToError(step.progress), step.n);
    }
  }

 private:
  friend class Stream;

  Step Once();
};

template <bool kReading, typename Buffers>
Stream::Step Stream::Transfer<kReading, Buffers>::Once() {
  const auto end = boost::asio::buffer_sequence_end(buffers);
  auto at = boost::asio::buffer_sequence_begin(buffers);
  if constexpr (kReading) {
    while (at != end && boost::asio::mutable_buffer(*at).size() == 0) ++at;
    return at == end ? Step{} : stream->ReadOnce(*at, /*readable=*/!first);
  } else {
    while (at != end && boost::asio::const_buffer(*at).size() == 0) ++at;
    if (at == end) return {};
    const boost::asio::const_buffer one(*at);
    if (one.size() >= kRecordBytes || std::next(at) == end) return stream->WriteOnce(one);
    // A retry with the same buffers produces the same bytes, as Session::Write requires.
    std::array<char, kRecordBytes> record;
    const size_t n = boost::asio::buffer_copy(boost::asio::buffer(record), buffers);
    return stream->WriteOnce(boost::asio::buffer(record.data(), n));
  }
}

template <bool kReading, typename Buffers, typename Token>
auto Stream::Initiate(const Buffers& buffers, Token&& token) {
  return boost::asio::async_initiate<Token, void(Error, size_t)>(
      [](auto handler, Stream* stream, const Buffers& buffers) {
        if (stream->session_ != nullptr) {
          boost::asio::async_compose<decltype(handler), void(Error, size_t)>(
              Transfer<kReading, Buffers>{stream, buffers}, handler, stream->socket_);
        } else {
          boost::asio::async_compose<decltype(handler), void(Error, size_t)>(
              PlainTransfer<kReading, Buffers>{stream, buffers}, handler, stream->socket_);
        }
      },
      token, this, buffers);
}

}  // namespace kvorum::tls
