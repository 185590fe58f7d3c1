#pragma once
// UploadChannel carries the requests of one snapshot transfer to its recipient. HttpUpload
// (http_upload.h) implements it in production, and the simulator has its own.
//
// Threads: the transfer's own thread. The methods block.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "net/http/message.h"

namespace kvorum::server::peer {

class UploadChannel {
 public:
  // Returns the next at most `max_bytes` bytes of a request body, or an empty string at its end.
  using Body = std::function<StatusOr<std::string>(size_t max_bytes)>;

  virtual ~UploadChannel() = default;

  // These return Unavailable or DeadlineExceeded if the connection fails, and any error of `body`.
  // After another error, the transfer must end.
  virtual StatusOr<http::Reply> Get(std::string_view path) = 0;
  // The request body is the length of `envelope` in 8 big-endian bytes, `envelope`, and `rest`.
  virtual StatusOr<http::Reply> Post(std::string_view path, const std::string& envelope,
                                     const Body& rest) = 0;
  // Waits before a failed request is repeated. Returns false if the transfer was cancelled.
  virtual bool Pause(Duration duration) = 0;
};

}  // namespace kvorum::server::peer
