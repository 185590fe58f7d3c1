#include "api/rpc/response_compressor.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/rpc/await_server.h"
#include "api/wire/gzip.h"
#include "api/wire/response_budget.h"
#include "base/threads/cpu_budget.h"

namespace kvorum::api {
namespace {

// Input that one task of the pool compresses, in roughly 10 to 30 ms.
constexpr size_t kCompressionChunkBytes = 1 << 20;
// Incompressible data grows by less than 1 MiB per GiB, and clients reject messages of 2 GiB.
constexpr size_t kMaxCompressibleBytes = (size_t{2} << 30) - (8 << 20);
constexpr size_t kMaxCompressionThreads = 8;

// Compresses one message, a chunk at a time.
class ChunkedCompression {
 public:
  explicit ChunkedCompression(ByteBuffer message)
      : keeps_input_(message.size() > size_t{kSmallResponseBytes}), input_(message.TakeSlices()) {
    output_.MarkCompressed();
  }

  // Compresses the next chunk. Returns true if it was the last one.
  bool Step() {
    auto chunk = std::make_shared<Chunk>();
    for (size_t left = kCompressionChunkBytes; left > 0 && next_ < input_.size();) {
      const std::string_view part = input_[next_].view().substr(offset_, left);
      gzip_.Write(part, Z_NO_FLUSH, &chunk->compressed);
      left -= part.size();
      offset_ += part.size();
      if (offset_ < input_[next_].size()) continue;
      if (keeps_input_) chunk->input.push_back(std::move(input_[next_]));
      ++next_;
      offset_ = 0;
    }
    // Flushing gives every chunk some output, whose delivery releases the chunk's input.
    const bool last = next_ == input_.size();
    gzip_.Write({}, last ? Z_FINISH : Z_SYNC_FLUSH, &chunk->compressed);
    chunk->compressed.shrink_to_fit();
    const std::string_view compressed = chunk->compressed;
    output_.Append(Slice(compressed, std::move(chunk)));
    return last;
  }
  ByteBuffer TakeOutput() { return std::move(output_); }

 private:
  struct Chunk {
    std::string compressed;
    std::vector<Slice> input;
  };

  const bool keeps_input_;
  absl::InlinedVector<Slice, 1> input_;
  size_t next_ = 0;    // index into input_
  size_t offset_ = 0;  // in that slice
  GzipWriter gzip_{Z_BEST_SPEED};
  ByteBuffer output_;
};

}  // namespace

ResponseCompressor::ResponseCompressor() {
  pool_.Start(std::clamp<size_t>(CpuBudget() / 2, 1, kMaxCompressionThreads));
}

bool ResponseCompressor::CompressIfSmall(ByteBuffer* message) {
  if (message->size() > kInlineBytes) return false;
  if (message->empty()) return true;
  ChunkedCompression compression(std::move(*message));
  compression.Step();
  *message = compression.TakeOutput();
  return true;
}

Task<ByteBuffer> ResponseCompressor::Compress(ByteBuffer message, const ServerStream& stream) {
  if (CompressIfSmall(&message) || message.size() > kMaxCompressibleBytes) {
    co_return std::move(message);
  }
  const server::Error error = co_await EnterPool(pool_);
  if (error != server::Error::kOk) co_return std::move(message);
  ChunkedCompression compression(std::move(message));
  while (!stream.cancelled()) {
    if (compression.Step()) co_return compression.TakeOutput();
    co_await EnterPool(pool_);  // If the queue is full, this thread continues with the next chunk.
  }
  co_return ByteBuffer();
}

}  // namespace kvorum::api
