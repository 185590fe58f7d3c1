#include "api/transport/inflate.h"

#include <zlib.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "api/wire/wire.h"
#include "base/check.h"
#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::api {
namespace {

constexpr int kWindowBits = 15 + 32;  // Adding 32 detects a gzip or zlib header.
constexpr size_t kGzipHeaderBytes = 10;
constexpr size_t kZlibHeaderBytes = 2;
constexpr size_t kInitialOutputBytes = 4 << 10;  // Initial size of the output buffer.

class Inflation {
 public:
  explicit Inflation(std::string_view data) {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(data.data()));
    stream_.avail_in = static_cast<uInt>(data.size());  // A message length fits in 32 bits.
    CHECK_EQ(inflateInit2(&stream_, kWindowBits), Z_OK);
    inflateGetHeader(&stream_, &head_);
  }
  ~Inflation() { inflateEnd(&stream_); }
  Inflation(const Inflation&) = delete;

  // Inflates into `*out` after its first `*size` bytes, and advances `*size`. Returns Z_STREAM_END
  // at the end, Z_OK if more may follow, and any other value on error.
  int Run(std::string* out, size_t* size) {
    constexpr size_t kMax = std::numeric_limits<uInt>::max();
    const auto capacity = static_cast<uInt>(std::min(out->size() - *size, kMax));
    stream_.next_out = reinterpret_cast<Bytef*>(out->data() + *size);
    stream_.avail_out = capacity;
    const int result = inflate(&stream_, Z_NO_FLUSH);
    *size += capacity - stream_.avail_out;
    const bool more_parts = result == Z_STREAM_END && stream_.avail_in > 0;
    return more_parts ? inflateReset(&stream_) : result;
  }

  grpc::Status Failure(int result) const {
    return grpc::Status(grpc::StatusCode::INTERNAL,
                        StrCat(head_read() ? "grpc: failed to read decompressed data: "
                                           : "grpc: failed to decompress the message: ",
                               Reason(result)));
  }

 private:
  bool head_read() const {
    return head_.done == 1 || (head_.done == -1 && stream_.total_in > kZlibHeaderBytes);
  }

  // Returns the error text that Go's compress packages give for such data.
  std::string Reason(int result) const {
    if (result == Z_BUF_ERROR) return stream_.total_in == 0 ? "EOF" : "unexpected EOF";
    const std::string_view message = stream_.msg == nullptr ? "" : stream_.msg;
    if (!head_read() || message == "incorrect header check") return "gzip: invalid header";
    if (message == "incorrect data check" || message == "incorrect length check") {
      return "gzip: invalid checksum";
    }
    const size_t head_bytes = head_.done == 1 ? kGzipHeaderBytes : kZlibHeaderBytes;
    return StrCat("flate: corrupt input before offset ", stream_.total_in - head_bytes);
  }

  z_stream stream_ = {};
  gz_header head_ = {};
};

}  // namespace

grpc::Status Inflate(std::string_view data, size_t max_bytes, std::string* out) {
  Inflation inflation(data);
  size_t size = 0;
  int result = Z_OK;
  while (result == Z_OK && size <= max_bytes) {
    if (size == out->size())
      out->resize(std::min(std::max(2 * size, kInitialOutputBytes), max_bytes + 1));
    result = inflation.Run(out, &size);
  }
  if (size > max_bytes) {
    return grpc::Status(
        grpc::StatusCode::RESOURCE_EXHAUSTED,
        StrCat("grpc: received message after decompression larger than max ", max_bytes));
  }
  if (result != Z_STREAM_END) return inflation.Failure(result);
  out->resize(size);
  return grpc::Status::OK;
}

void Expand(std::string_view encoding, size_t max_bytes, ReceivedMessage* message) {
  if (message->bytes.size() > max_bytes)
    message->refusal = TooLarge(message->bytes.size(), max_bytes);
  if (!message->compressed || !message->refusal.ok()) return;
  const std::string data = std::exchange(message->bytes, ByteBuffer()).ToString();
  if (encoding.empty() || encoding == "identity") {
    message->refusal = {grpc::StatusCode::INTERNAL,
                        "grpc: compressed flag set with identity or empty encoding"};
  } else if (encoding != "gzip" && encoding != "deflate") {
    message->refusal = {
        grpc::StatusCode::UNIMPLEMENTED,
        "grpc: Decompressor is not installed for grpc-encoding " + GoQuote(encoding)};
  } else {
    std::string plain;
    message->refusal = Inflate(data, max_bytes, &plain);
    if (message->refusal.ok()) message->bytes = ByteBuffer(std::move(plain));
  }
}

}  // namespace kvorum::api
