#include "api/wire/gzip.h"

#include <array>

#include "base/check.h"

namespace kvorum::api {

GzipWriter::GzipWriter(int level) {
  constexpr int kWindowBitsWithGzipHeader = 15 + 16;
  constexpr int kDefaultMemoryLevel = 8;
  CHECK_EQ(deflateInit2(&stream_, level, Z_DEFLATED, kWindowBitsWithGzipHeader, kDefaultMemoryLevel,
                        Z_DEFAULT_STRATEGY),
           Z_OK);
}

void GzipWriter::Write(std::string_view bytes, int flush, std::string* out) {
  stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream_.avail_in = static_cast<uInt>(bytes.size());
  std::array<char, 16 << 10> buffer;
  do {
    stream_.next_out = reinterpret_cast<Bytef*>(buffer.data());
    stream_.avail_out = buffer.size();
    CHECK(deflate(&stream_, flush) != Z_STREAM_ERROR);
    out->append(buffer.data(), buffer.size() - stream_.avail_out);
  } while (stream_.avail_out == 0);
}

std::string Gzip(std::string_view text) {
  std::string out;
  GzipWriter(Z_DEFAULT_COMPRESSION).Write(text, Z_FINISH, &out);
  return out;
}

}  // namespace kvorum::api
