#include "api/http/gzip.h"

#include <zlib.h>

#include "base/check.h"

namespace kvorum::api {
namespace {

constexpr int kGzipWindowBits = 15 + 16;  // 16: gzip's header instead of zlib's
constexpr int kMemoryLevel = 8;           // zlib's default

}  // namespace

std::string Gzip(std::string_view text) {
  z_stream stream = {};
  CHECK_EQ(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindowBits, kMemoryLevel,
                        Z_DEFAULT_STRATEGY),
           Z_OK);
  std::string out(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  CHECK_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

}  // namespace kvorum::api
