#pragma once
// HTTP request and response types, independent of the HTTP version, and helpers to serialize them.

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::http {

// Names and values, in the order sent.
using Headers = std::vector<std::pair<std::string, std::string>>;

// Returns the value of the first header named `name`, ignoring case, or null if there is none.
const std::string* FindHeader(const Headers& headers, std::string_view name);

inline constexpr int kOk = 200;
inline constexpr int kNoContent = 204;
inline constexpr int kNotFound = 404;
inline constexpr int kConflict = 409;
inline constexpr int kPreconditionFailed = 412;

// Maximum size of the chunks in which bodies are read.
inline constexpr size_t kChunkBytes = 64 << 10;

struct Request {
  std::string method;          // "GET"
  std::string path;            // without the query, percent-decoded
  std::string query;           // after '?', as sent, may be empty
  Headers headers;             // in the order sent
  bool secure = false;         // True if received over TLS.
  std::string remote_host;     // The client's address without the port. Empty on a Unix socket.
  std::string client_name;     // the CommonName of the client's certificate, if it was verified
  std::string remote_address;  // The client's "ip:port", or "@" on a Unix socket.

  // See FindHeader.
  const std::string* Header(std::string_view name) const { return FindHeader(headers, name); }
  // Returns the header's value, or "" if it is missing.
  std::string HeaderText(std::string_view name) const;
};

struct Reply {
  int status = kOk;
  Headers headers;  // "Connection: close" closes the connection after this response.
  std::string body;
  // An optional resource, such as a memory reservation. It is released on the server's thread once
  // the body is sent or the client has disconnected.
  std::shared_ptr<const void> charge = nullptr;
};

// Returns a one-line plain-text error response, like Go's http.Error.
Reply TextReply(int status, std::string_view text);
// Returns `reply` with "Connection: close" added.
Reply AndClose(Reply reply);

// The framing of a message body.
struct BodyFraming {
  bool chunked = false;
  size_t bytes = 0;  // The content length, if not chunked.
};

// Returns the HTTP/1.1 request line and headers, including the terminating empty line.
std::string RequestHead(std::string_view method, std::string_view target, std::string_view host,
                        const Headers& headers, const BodyFraming& framing);
// Returns `bytes` framed as one chunk. `bytes` must not be empty, because that would end the body.
std::string Chunk(std::string_view bytes);
// The end of a chunked body.
inline constexpr std::string_view kLastChunk = "0\r\n\r\n";

// Returns true if the request has "Expect: 100-continue".
bool ExpectsContinue(const Request& request);
// Replaces control characters with spaces, which prevents header injection.
std::string OneLine(std::string value);
// Returns the current time in the format of the Date header.
std::string DateNow();

}  // namespace kvorum::http
