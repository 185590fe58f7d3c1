#pragma once
// ByteBuffer holds the encoded bytes of one message as a sequence of slices.
//
// Slices are sent and released one by one, so a large response frees its memory as it is sent.
// Slices and buffers are move-only. Bytes that several slices refer to are kept alive by a shared
// owner.

#include <absl/container/inlined_vector.h>
#include <google/protobuf/io/zero_copy_stream.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace kvorum::api {

class Slice {
 public:
  // From this size on, sharing a slice is cheaper than copying it.
  static constexpr size_t kLargeBytes = 4 << 10;

  Slice() = default;
  explicit Slice(std::string bytes) : own_(std::move(bytes)) {}
  // Refers to `bytes`, which `owner` keeps alive. REQUIRES: `owner` is not null.
  Slice(std::string_view bytes, std::shared_ptr<const void> owner)
      : owner_(std::move(owner)), shown_(bytes) {}
  Slice(Slice&&) noexcept = default;
  Slice& operator=(Slice&&) noexcept = default;

  // Returns this slice, converted to shared ownership if it is large, so that Part can be used.
  Slice Shared() && {
    if (owner_ != nullptr || own_.size() < kLargeBytes) return std::move(*this);
    const auto kept = std::make_shared<const std::string>(std::move(own_));
    return Slice(*kept, kept);
  }
  // Returns a sub-slice without copying. REQUIRES: the slice has a shared owner.
  Slice Part(size_t at, size_t size) const { return Slice(shown_.substr(at, size), owner_); }
  std::string_view view() const { return owner_ == nullptr ? std::string_view(own_) : shown_; }
  size_t size() const { return view().size(); }

 private:
  std::string own_;
  std::shared_ptr<const void> owner_;
  std::string_view shown_;
};

class ByteBuffer {
 public:
  ByteBuffer() = default;
  explicit ByteBuffer(std::string bytes) { Append(Slice(std::move(bytes))); }
  // Returns a placeholder for a message that is too large to encode. It has a size but no slices,
  // and CheckSendSize and Decode (wire.h) reject it because of that size.
  static ByteBuffer Oversized(size_t size) {
    ByteBuffer placeholder;
    placeholder.size_ = size;
    return placeholder;
  }
  ByteBuffer(ByteBuffer&& other) noexcept
      : slices_(std::exchange(other.slices_, {})),
        size_(std::exchange(other.size_, 0)),
        compressed_(std::exchange(other.compressed_, false)) {}
  ByteBuffer& operator=(ByteBuffer&& other) noexcept {
    slices_ = std::exchange(other.slices_, {});
    size_ = std::exchange(other.size_, 0);
    compressed_ = std::exchange(other.compressed_, false);
    return *this;
  }

  void Append(Slice slice) {
    size_ += slice.size();
    slices_.push_back(std::move(slice));
  }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Whether a response is sent with gRPC's Compressed-Flag.
  bool compressed() const { return compressed_; }
  void MarkCompressed() { compressed_ = true; }
  std::span<const Slice> slices() const { return {slices_.data(), slices_.size()}; }
  // Moves all slices out and leaves the buffer empty.
  absl::InlinedVector<Slice, 1> TakeSlices() {
    size_ = 0;
    return std::exchange(slices_, {});
  }
  // Returns a contiguous copy.
  std::string ToString() const;

 private:
  absl::InlinedVector<Slice, 1> slices_;
  size_t size_ = 0;
  bool compressed_ = false;
};

// Adapts a ByteBuffer to protobuf's input stream. The buffer must outlive the reader.
class ByteBufferReader final : public google::protobuf::io::ZeroCopyInputStream {
 public:
  explicit ByteBufferReader(const ByteBuffer* buffer) : slices_(buffer->slices()) {}

  bool Next(const void** data, int* size) override;
  void BackUp(int count) override;
  bool Skip(int count) override;
  int64_t ByteCount() const override { return read_; }

 private:
  const std::span<const Slice> slices_;
  size_t next_ = 0;    // Index of the next slice.
  size_t unread_ = 0;  // Unread bytes at the end of the previous slice.
  int64_t read_ = 0;
};

}  // namespace kvorum::api
