#include "wal/tail_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "base/check.h"

namespace kvorum::wal {
namespace {

// This array is never modified, so it uses no physical memory.
alignas(File::kBlockBytes) char zeros[64 << 10];

}  // namespace

TailWriter::TailWriter(const Clock* clock, OnWrite on_write)
    : clock_(*clock),
      on_write_(std::move(on_write)),
      buffer_(std::make_unique_for_overwrite<Buffer>()) {}

Status TailWriter::Begin(File* file, uint64_t end) {
  CHECK_EQ(written_, size_);
  file_ = file;
  size_ = written_ = end % File::kBlockBytes;
  offset_ = end - size_;
  ASSIGN_OR_RETURN(const size_t read, file->ReadAt(offset_, {buffer_->bytes, size_}));
  if (read != size_) return absl::DataLossError("wal: a segment is shorter than its records");
  whole_blocks_ = file->BypassCache();
  return absl::OkStatus();
}

Status TailWriter::Add(std::span<const std::string_view> chunks) {
  for (std::string_view chunk : chunks) {
    while (!chunk.empty()) {
      if (size_ == kBufferBytes) RETURN_IF_ERROR(Write());
      const size_t copied = chunk.copy(buffer_->bytes + size_, kBufferBytes - size_);
      size_ += copied;
      chunk.remove_prefix(copied);
    }
  }
  return absl::OkStatus();
}

Status TailWriter::Write() {
  if (written_ == size_) return absl::OkStatus();
  const TimePoint start = clock_.Now();
  char* const bytes = buffer_->bytes;
  const size_t begin = whole_blocks_ ? 0 : written_;
  const size_t end = whole_blocks_ ? UpToBlock(size_) : size_;
  std::memset(bytes + size_, 0, end - size_);
  const std::string_view data(bytes + begin, end - begin);
  RETURN_IF_ERROR(
      RetryWhileFull(wait_for_space_, [&] { return file_->WriteAt(offset_ + begin, data); }));
  if (on_write_) on_write_(clock_.Now() - start, size_ - written_);

  const size_t rest = size_ % File::kBlockBytes;
  std::memmove(bytes, bytes + size_ - rest, rest);
  offset_ += size_ - rest;
  size_ = written_ = rest;
  return absl::OkStatus();
}

Status TailWriter::WriteZeros(uint64_t begin, uint64_t end) {
  CHECK_GE(begin, this->end());
  begin = UpToBlock(begin);
  end -= end % File::kBlockBytes;
  std::vector<std::string_view> chunks;
  for (uint64_t at = begin; at < end; at += chunks.back().size()) {
    chunks.emplace_back(zeros, std::min<uint64_t>(sizeof(zeros), end - at));
  }
  return chunks.empty() ? absl::OkStatus() : file_->WriteAt(begin, chunks);
}

}  // namespace kvorum::wal
