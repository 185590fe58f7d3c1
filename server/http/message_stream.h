#pragma once
// MessageStream: a connection, plain or with TLS, its timeouts and the HTTP/1.1 parser, as both
// ends use them: heads and bodies are read, and output is written, piece by piece, each within a
// timeout.
//
// At most one read and one write at a time. The callbacks keep the owner, and so the stream, alive
// until they have run. For the connections' sources only: it is Beast through and through.
//
// An operation only notes its deadline, and one timer looks at the deadlines when the earliest it
// was set for is over: streams have thousands of operations a second, and none of them is late.
//
// Threads: one runs the io_context, and calls everything. The end may come on any.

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
#include "server/http/message.h"
#include "server/http/parser.h"
#include "server/tls/session.h"
#include "server/tls/stream.h"

namespace kvorum::server::http {

inline constexpr Duration kNoTimeout = Duration::max();

// In Go's words, those of `session` if TLS on the connection has failed; it may be null.
// DeadlineExceeded for a timeout, Cancelled after a close of our own, else Unavailable.
Status ConnectionStatus(boost::system::error_code error, const tls::Session* session);

// `is_request`: what is read are requests, else answers.
template <bool is_request>
class MessageStream {
 public:
  using Stream = tls::Stream;
  using Parser = http::Parser<is_request>;
  using Error = boost::system::error_code;
  using Done = std::function<void(Error)>;

  // Of a head, at most.
  MessageStream(Stream stream, uint32_t head_bytes)
      : stream_(std::move(stream)),
        head_bytes_(head_bytes),
        buffer_(head_bytes + kPieceBytes),
        timer_(stream_.get_executor()) {}
  // Before anything else: there are no timeouts without it. Part of it is this object.
  void SetOwner(std::weak_ptr<const void> owner) { owner_ = std::move(owner); }

  Stream& stream() { return stream_; }
  Stream::Socket& socket() { return stream_.socket(); }
  // Null: plain.
  const tls::Session* session() { return stream_.session(); }
  // Operations under way fail.
  void Close() {
    owner_.reset();
    timer_.cancel();
    stream_.Close();
  }
  // See ConnectionStatus. Of an error of an operation here.
  Status StatusOf(Error error) {
    const bool timed_out = error == boost::beast::error::timeout && !timeout_text_.empty();
    return timed_out ? absl::DeadlineExceededError(timeout_text_)
                     : ConnectionStatus(error, stream_.session());
  }

  // First of all, on a connected socket; everything else then goes through `session`.
  void Handshake(std::unique_ptr<tls::Session> session, Duration timeout, Done done) {
    Expect(&read_deadline_, timeout);
    stream_.Handshake(std::move(session), [this, done = std::move(done)](Error error) {
      done(Finished(&read_deadline_, error));
    });
  }

  // The bytes that were read and not looked at: the beginning of the next head.
  std::string_view unread() const {
    return {static_cast<const char*>(buffer_.data().data()), buffer_.size()};
  }
  // As if it had been read.
  void AddUnread(std::string_view bytes) {
    buffer_.commit(boost::asio::buffer_copy(buffer_.prepare(bytes.size()),
                                            boost::asio::const_buffer(bytes.data(), bytes.size())));
  }
  // Waits, however long, for what follows the message that was read, and keeps it.
  void ReadAhead(Done done) {
    stream_.async_read_some(buffer_.prepare(kReadAheadBytes),
                            [this, done = std::move(done)](Error error, size_t n) {
                              buffer_.commit(n);
                              done(Finished(&read_deadline_, error));
                            });
  }
  // Has the ReadAhead that is under way fail after so long.
  void HastenReadAhead(Duration timeout) { Expect(&read_deadline_, timeout); }

  // False until a head is being read; the parser is then that message's.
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

  // The next bytes of the body whose head was read; none with it at its end. REQUIRES: the parser
  // is not done.
  void ReadPiece(Duration timeout, std::function<void(Error, std::string)> done) {
    input_.resize(kPieceBytes);
    parser_->get().body().data = input_.data();
    parser_->get().body().size = input_.size();
    Expect(&read_deadline_, timeout);
    boost::beast::http::async_read_some(
        stream_, buffer_, *parser_,
        [this, timeout, done = std::move(done)](Error error, size_t) mutable {
          error = Finished(&read_deadline_, error);
          if (error == boost::beast::http::error::need_buffer) error = {};
          const size_t n = input_.size() - std::min(parser_->get().body().size, input_.size());
          if (!error && n == 0 && !parser_->is_done()) {  // framing only
            ReadPiece(timeout, std::move(done));
          } else {
            done(error, input_.substr(0, n));
          }
        });
  }

  // Says that nothing more is sent. No write is under way, and none may follow.
  void EndOutput() {
    if (tls::Session* const session = stream_.session()) session->SendEnd();
    Error ignored;
    socket().shutdown(boost::asio::socket_base::shutdown_send, ignored);
  }

  // All of `parts`, whose bytes stay until `done`; the timeout is for each piece that the kernel
  // takes.
  void Write(const Stream::Parts& parts, Duration timeout, Done done) {
    Expect(&write_deadline_, timeout);
    stream_.async_write_some(parts, [this, left = parts, timeout, done = std::move(done)](
                                        Error error, size_t written) mutable {
      error = Finished(&write_deadline_, error);
      if (!error && DropFirst(written, &left)) {
        Write(left, timeout, std::move(done));
      } else {
        done(error);
      }
    });
  }
  // True if the kernel takes all of it at once. Else Write is for the rest, and for errors.
  bool TryWrite(Stream::Parts* parts) { return !DropFirst(stream_.TryWrite(*parts), parts); }

 private:
  static constexpr size_t kReadAheadBytes = 4 << 10;

  // False if nothing is left.
  static bool DropFirst(size_t bytes, Stream::Parts* parts) {
    for (boost::asio::const_buffer& part : *parts) {
      const size_t n = std::min(bytes, part.size());
      part += n;
      bytes -= n;
    }
    return boost::asio::buffer_size(*parts) > 0;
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
      if (const auto alive = owner.lock(); alive != nullptr && !error) LookAtDeadlines();
    });
  }
  void LookAtDeadlines() {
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
  TimePoint timer_at_ = TimePoint::max();  // max: it is not set
  TimePoint read_deadline_ = TimePoint::max();
  TimePoint write_deadline_ = TimePoint::max();
  bool timed_out_ = false;
  std::string timeout_text_;  // with TLS, whose users log it
};

}  // namespace kvorum::server::http
