#pragma once
// MessageStream combines a plaintext or TLS connection with timeouts and an HTTP/1.1 parser, for
// both clients and servers. It reads headers, reads bodies and writes output in chunks, each with a
// timeout.
//
// At most one read and one write may be pending. The callbacks must keep the owner, and so the
// stream, alive until they have run. The class exposes Beast types, so only connection
// implementations should use it.
//
// An operation only records its deadline. A single timer, set for the earliest deadline, rechecks
// the deadlines when it fires. This avoids resetting a timer for each of a Raft stream's thousands
// of operations per second, which almost never time out.
//
// Threads: all calls must come from the thread that runs the io_context. Any thread may destroy it.

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/read.hpp>

#include "base/clock.h"
#include "base/status.h"
#include "net/http/message.h"
#include "net/http/parser.h"
#include "net/tls/session/session.h"
#include "net/tls/session/stream.h"

namespace kvorum::http {

inline constexpr Duration kNoTimeout = Duration::max();

// Converts `error` to a Status with Go's text, or with the text of `session` if TLS has failed.
// `session` may be null. The code is DeadlineExceeded for a timeout, Cancelled after a local close,
// and otherwise Unavailable.
Status ConnectionStatus(boost::system::error_code error, const tls::Session* session);

// Reads requests if `is_request` is true, and otherwise responses.
template <bool is_request>
class MessageStream {
 public:
  using Stream = tls::Stream;
  using Parser = http::Parser<is_request>;
  using Error = boost::system::error_code;
  using Done = std::function<void(Error)>;

  // `head_bytes` is the maximum size of a message's headers.
  MessageStream(Stream stream, uint32_t head_bytes)
      : stream_(std::move(stream)),
        head_bytes_(head_bytes),
        buffer_(head_bytes + kChunkBytes),
        timer_(stream_.get_executor()) {}
  // Sets the object that contains this stream. Call it first, because timeouts do not work without
  // it.
  void SetOwner(std::weak_ptr<const void> owner) { owner_ = std::move(owner); }

  Stream& stream() { return stream_; }
  Stream::Socket& socket() { return stream_.socket(); }
  // Returns null for a plaintext connection.
  const tls::Session* session() { return stream_.session(); }
  bool draining() const { return stream_.draining(); }
  // Closes the connection, which fails the pending operations.
  void Close() {
    owner_.reset();
    timer_.cancel();
    stream_.Close();
  }
  // Converts an error from an operation on this stream; see ConnectionStatus.
  Status StatusOf(Error error) {
    const bool timed_out = error == boost::beast::error::timeout && !timeout_text_.empty();
    return timed_out ? absl::DeadlineExceededError(timeout_text_)
                     : ConnectionStatus(error, stream_.session());
  }

  // Performs the TLS handshake, which must be the first operation on the connected socket. All
  // later I/O goes through `session`.
  void Handshake(std::unique_ptr<tls::Session> session, Duration timeout, Done done) {
    Expect(&read_deadline_, timeout);
    stream_.Handshake(std::move(session), [this, done = std::move(done)](Error error) {
      done(Finished(&read_deadline_, error));
    });
  }

  // Returns the bytes that are buffered but not yet parsed: the start of the next message.
  std::string_view unread() const {
    return {static_cast<const char*>(buffer_.data().data()), buffer_.size()};
  }
  // Appends `bytes` to the input buffer, as if they had been read from the socket.
  void AddUnread(std::string_view bytes) {
    buffer_.commit(boost::asio::buffer_copy(buffer_.prepare(bytes.size()),
                                            boost::asio::const_buffer(bytes.data(), bytes.size())));
  }
  // Waits, without a timeout, for bytes after the current message, and buffers them.
  void ReadAhead(Done done) {
    stream_.async_read_some(buffer_.prepare(kReadAheadBytes),
                            [this, done = std::move(done)](Error error, size_t n) {
                              buffer_.commit(n);
                              done(Finished(&read_deadline_, error));
                            });
  }
  // Sets a timeout for the pending ReadAhead.
  void HastenReadAhead(Duration timeout) { Expect(&read_deadline_, timeout); }

  // Returns false until the first ReadHead. After that, parser() belongs to the current message.
  bool has_parser() const { return parser_ != nullptr; }
  Parser& parser() { return *parser_; }
  const Parser& parser() const { return *parser_; }

  void ReadHead(Duration timeout, Done done) {
    parser_ = std::make_unique<Parser>(head_bytes_);
    Expect(&read_deadline_, timeout);
    boost::beast::http::async_read_header(stream_, buffer_, *parser_,
                                          [this, done = std::move(done)](Error error, size_t) {
                                            done(Finished(&read_deadline_, error));
                                          });
  }

  // Reads the next bytes of the current message's body. The result is empty only at the end of the
  // body, and is valid until the next read. REQUIRES: the parser is not done.
  void ReadChunk(Duration timeout, std::function<void(Error, std::string_view)> done) {
    // Beast reads only as much as the buffer has room for, and grows it to no more than 512 bytes.
    buffer_.reserve(
        std::min<uint64_t>(kChunkBytes, parser_->content_length_remaining().value_or(kChunkBytes)));
    input_.resize(kChunkBytes);
    parser_->get().body().data = input_.data();
    parser_->get().body().size = input_.size();
    Expect(&read_deadline_, timeout);
    boost::beast::http::async_read_some(
        stream_, buffer_, *parser_,
        [this, timeout, done = std::move(done)](Error error, size_t) mutable {
          error = Finished(&read_deadline_, error);
          if (!error && !is_request) error = ParseBuffered();
          if (error == boost::beast::http::error::need_buffer) error = {};
          const size_t n = input_.size() - std::min(parser_->get().body().size, input_.size());
          if (!error && n == 0 && !parser_->is_done()) {  // Only chunk framing was read.
            ReadChunk(timeout, std::move(done));
          } else {
            done(error, std::string_view(input_).substr(0, n));
          }
        });
  }

  // Shuts down the sending side. No write may be pending or follow.
  void EndOutput() {
    if (tls::Session* const session = stream_.session()) session->SendEnd();
    Error ignored;
    socket().shutdown(boost::asio::socket_base::shutdown_send, ignored);
  }

  // Writes all of `buffers`, whose bytes must stay valid until `done` is called. The timeout
  // applies to each partial write.
  void Write(const Stream::BufferArray& buffers, Duration timeout, Done done) {
    Expect(&write_deadline_, timeout);
    stream_.async_write_some(buffers, [this, left = buffers, timeout, done = std::move(done)](
                                          Error error, size_t written) mutable {
      error = Finished(&write_deadline_, error);
      if (!error && DropFirst(written, &left)) {
        Write(left, timeout, std::move(done));
      } else {
        done(error);
      }
    });
  }
  // Returns true if the kernel accepts all of `*buffers` immediately. Otherwise the caller must
  // pass the remainder in `*buffers` to Write, which also reports any error.
  bool TryWrite(Stream::BufferArray* buffers) {
    return !DropFirst(stream_.TryWrite(*buffers), buffers);
  }

 private:
  static constexpr size_t kReadAheadBytes = 4 << 10;

  // Parses the rest of the input buffer. Beast completes a read after each chunk header and each
  // chunk, which would cost two turns of the event loop for every message of a Raft stream.
  Error ParseBuffered() {
    Error error;
    while (!error && buffer_.size() > 0 && !parser_->is_done()) {
      buffer_.consume(parser_->put(buffer_.data(), error));
    }
    return error == boost::beast::http::error::need_more ? Error() : error;
  }

  // Removes the first `bytes` bytes from `*buffers`. Returns false if nothing remains.
  static bool DropFirst(size_t bytes, Stream::BufferArray* buffers) {
    for (boost::asio::const_buffer& part : *buffers) {
      const size_t n = std::min(bytes, part.size());
      part += n;
      bytes -= n;
    }
    return boost::asio::buffer_size(*buffers) > 0;
  }

  void Expect(TimePoint* deadline, Duration timeout) {
    if (timeout == kNoTimeout) return;
    *deadline = SystemClock().Now() + timeout;
    if (*deadline < timer_at_) SetTimer(*deadline);
  }
  Error Finished(TimePoint* deadline, Error error) {
    *deadline = TimePoint::max();
    return error && timed_out_ ? Error(boost::beast::error::timeout) : error;
  }
  void SetTimer(TimePoint at) {
    if (owner_.expired()) return;  // closed
    timer_at_ = at;
    timer_.expires_at(at);
    timer_.async_wait([this, owner = owner_](Error error) {
      if (const auto alive = owner.lock(); alive != nullptr && !error) CheckDeadlines();
    });
  }
  void CheckDeadlines() {
    timer_at_ = TimePoint::max();
    const TimePoint next = std::min(read_deadline_, write_deadline_);
    if (next == TimePoint::max()) return;
    if (next > SystemClock().Now()) {
      SetTimer(next);
    } else {
      timed_out_ = true;
      if (stream_.session() != nullptr) timeout_text_ = stream_.session()->TimeoutError();
      Close();
    }
  }

  Stream stream_;
  const uint32_t head_bytes_;
  boost::beast::flat_buffer buffer_;
  std::unique_ptr<Parser> parser_;
  std::string input_;

  std::weak_ptr<const void> owner_;
  boost::asio::steady_timer timer_;
  TimePoint timer_at_ = TimePoint::max();  // TimePoint::max() if the timer is not set.
  TimePoint read_deadline_ = TimePoint::max();
  TimePoint write_deadline_ = TimePoint::max();
  bool timed_out_ = false;
  std::string timeout_text_;  // Set only with TLS, whose callers log it.
};

}  // namespace kvorum::http
