#pragma once
// gzip compression of gRPC and HTTP responses.

#include <zlib.h>

#include <string>
#include <string_view>

namespace kvorum::api {

class GzipWriter {
 public:
  // `level` is one of zlib's compression levels.
  explicit GzipWriter(int level);
  ~GzipWriter() { deflateEnd(&stream_); }
  GzipWriter(const GzipWriter&) = delete;

  // Compresses `bytes` and appends the available output to *out. `flush` is one of zlib's modes.
  // REQUIRES: `bytes` is smaller than 4 GiB.
  void Write(std::string_view bytes, int flush, std::string* out);

 private:
  z_stream stream_ = {};
};

// Compresses `text` at zlib's default level. REQUIRES: `text` is smaller than 4 GiB.
std::string Gzip(std::string_view text);

}  // namespace kvorum::api
