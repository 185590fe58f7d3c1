#pragma once
// Http2Headers: the header fields of the HTTP/2 request that is being received. They are recorded
// until the content type identifies a gRPC call. The buffers are reused, so that a gRPC call causes
// no allocation here.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/http/exchange.h"

namespace kvorum::api {

// The limit for the headers of one HTTP request. As in RFC 9113, a field counts 32 extra bytes.
inline constexpr size_t kHttp2HeaderBytes = 64 << 10;

class Http2Headers {
 public:
  // With `detect_grpc` false, every request is HTTP.
  explicit Http2Headers(bool detect_grpc) : detect_grpc_(detect_grpc) {}

  void Clear();
  void Add(std::string_view name, std::string_view value);

  // Follows etcd's rule: the first content type contains "application/grpc".
  bool is_grpc() const { return is_grpc_; }
  // Returns the size as counted for kHttp2HeaderBytes.
  size_t size() const { return size_; }
  // Fills in the method, path, query and headers. Returns false if the method or the path is
  // missing or malformed. REQUIRES: size() <= kHttp2HeaderBytes.
  bool Parse(http::Request* request) const;

 private:
  const bool detect_grpc_;
  bool has_content_type_ = false;
  bool is_grpc_ = false;
  size_t size_ = 0;
  std::string text_;                                // all names and values, concatenated
  std::vector<std::pair<size_t, size_t>> lengths_;  // of each name and value
};

}  // namespace kvorum::api
