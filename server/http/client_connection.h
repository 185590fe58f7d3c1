#pragma once
// ClientConnection: one HTTP/1.1 connection to another member, from the side that asks.
//
//   Connect, then any number of { Send.., ReadHead, ReadSome until it gives nothing }
//
// One call at a time, each after the one before is done. A failure of any is final: the connection
// is closed. Errors: DeadlineExceeded for a timeout, Cancelled after Close, else Unavailable. With
// TLS 1.3 the other side looks at our certificate when we are connected already: that it does not
// take it is told by the first read.
//
// Threads: the loop's.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "server/http/io_loop.h"
#include "server/http/message.h"
#include "server/http/resolver.h"
#include "server/http/url.h"
#include "server/tls/context.h"

namespace kvorum::server::http {

// Options that all connections to other members have in common.
struct DialOptions {
  // An IP to bind to; empty: the system's choice.
  std::string local_address;
  // For https and unixs; null: they cannot be dialed.
  std::shared_ptr<tls::Context> tls;
  Duration handshake_timeout = std::chrono::seconds(10);
  std::shared_ptr<Resolver> resolver = Resolver::System();
};

// Of an answer.
inline constexpr uint32_t kMaxAnswerHeadBytes = 64 << 10;

class ClientConnection : public Closable {
 public:
  using Done = std::function<void(Status)>;

  static std::shared_ptr<ClientConnection> New(IoLoop* loop, const DialOptions& options);

  // Resolves the host and tries its addresses in turn, all within `timeout`. Each address but the
  // last gets half of the remaining time. A TLS handshake follows, whose errors have Go's texts.
  virtual void Connect(const Url& url, Duration timeout, Done done) = 0;
  // Connect failed because nobody listens there.
  virtual bool refused() const = 0;
  // Writes bytes as they are; `timeout` is for each piece that the kernel takes.
  virtual void Send(std::shared_ptr<const std::string> bytes, Duration timeout, Done done) = 0;
  virtual void ReadHead(Duration timeout, Done done) = 0;
  // Of the answer whose head was read.
  virtual int status() const = 0;
  virtual const Headers& headers() const = 0;
  // The next bytes of its body; empty at its end.
  virtual void ReadSome(Duration timeout, std::function<void(StatusOr<std::string>)> done) = 0;
  // The answer was read to its end, and another request may follow.
  virtual bool reusable() const = 0;
};

}  // namespace kvorum::server::http
