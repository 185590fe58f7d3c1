#include "api/transport/output_buffer.h"

#include <algorithm>
#include <utility>

namespace kvorum::api {
namespace {

constexpr size_t kFirstBytes = 512;  // Enough for one or two small responses.

}  // namespace

void OutputBuffer::Append(std::string_view bytes) {
  if (bytes.empty()) return;
  if (chunks_.empty() || chunks_.back().copied.empty()) {
    chunks_.emplace_back().copied.reserve(std::max(bytes.size(), kFirstBytes));
  }
  chunks_.back().copied += bytes;
  size_ += bytes.size();
}

void OutputBuffer::Append(Slice slice) {
  if (slice.size() < Slice::kLargeBytes) {
    Append(slice.view());
    return;
  }
  size_ += slice.size();
  chunks_.emplace_back().shown = std::move(slice);
}

size_t OutputBuffer::Front(std::span<iovec> parts) const {
  const size_t count = std::min(parts.size(), chunks_.size());
  size_t skipped = begin_;
  for (size_t i = 0; i < count; ++i) {
    const std::string_view rest = chunks_[i].view().substr(std::exchange(skipped, 0));
    parts[i] = {.iov_base = const_cast<char*>(rest.data()), .iov_len = rest.size()};
  }
  return count;
}

void OutputBuffer::Consume(size_t bytes) {
  size_ -= bytes;
  begin_ += bytes;
  while (!chunks_.empty() && begin_ >= chunks_.front().view().size()) {
    begin_ -= chunks_.front().view().size();
    chunks_.pop_front();
  }
}

}  // namespace kvorum::api
