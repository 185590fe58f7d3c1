#pragma once
// ClientConnection is the client side of one HTTP/1.1 connection to another member. Call Connect,
// and then for each request: Send one or more times, ReadHead, and ReadSome until it yields no
// bytes.
//
// One Send and one read may be pending at a time. Any failure closes the connection. The errors are
// DeadlineExceeded for a timeout, Cancelled after Close, and otherwise Unavailable. With TLS 1.3
// the server verifies the client certificate after Connect has succeeded, so the first read reports
// a rejection. A timeout of Duration::max() is unlimited.
//
// Threads: the event loop's thread only.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "net/http/client/resolver.h"
#include "net/http/io_loop.h"
#include "net/http/message.h"
#include "net/http/url.h"
#include "net/tls/session/context.h"

namespace kvorum::http {

class ProxySelector;
class SourceAddresses;

// Options that all connections to other members have in common.
struct DialOptions {
  // Source IP address. If empty, `sources` or the kernel chooses.
  std::string local_address;
  // May be null. Applies only to direct https connections, which fall back to the kernel's choice.
  std::shared_ptr<SourceAddresses> sources;
  // The IP address to dial instead of those of the URL's host name, which TLS still verifies. A
  // connection through a proxy ignores it.
  std::string remote_address;
  // If null, https and unixs URLs cannot be dialed.
  std::shared_ptr<tls::Context> tls;
  Duration handshake_timeout = std::chrono::seconds(10);
  std::shared_ptr<Resolver> resolver = Resolver::System();
  // If null, every connection is direct.
  std::shared_ptr<ProxySelector> proxies;
};

// Maximum size of the response headers.
inline constexpr uint32_t kMaxResponseHeaderBytes = 64 << 10;

class ClientConnection : public Closable {
 public:
  using Done = std::function<void(Status)>;

  static std::shared_ptr<ClientConnection> New(IoLoop* loop, const DialOptions& options);

  // Resolves the host and tries its addresses in turn, all within `timeout`. Each address but the
  // last gets half of the remaining time. A TLS handshake follows, whose errors have Go's texts.
  //
  // A proxy is used only as a CONNECT tunnel, even for an http URL. Its own responses, such as 403,
  // could otherwise not be told from the server's.
  virtual void Connect(const Url& url, Duration timeout, Done done) = 0;
  // Returns true if Connect failed with "connection refused" from the server, not from a proxy.
  virtual bool refused() const = 0;
  // Writes `bytes` verbatim. `timeout` applies to each partial write.
  virtual void Send(std::shared_ptr<const std::string> bytes, Duration timeout, Done done) = 0;
  virtual void ReadHead(Duration timeout, Done done) = 0;
  // The status and headers of the response. Valid after ReadHead.
  virtual int status() const = 0;
  virtual const Headers& headers() const = 0;
  // Reads the next bytes of the response body. An empty string marks its end. The bytes are valid
  // until `done` returns or reads again.
  virtual void ReadSome(Duration timeout, std::function<void(StatusOr<std::string_view>)> done) = 0;
  // Returns true if the response is fully read and the connection can carry another request.
  virtual bool reusable() const = 0;
  // Returns true if the connection will be closed soon; see tls::Session::draining.
  virtual bool draining() const = 0;
};

}  // namespace kvorum::http
