#pragma once
// Shared byte strings, and the encoding of fixed-width integers.

#include <bit>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum {

// An immutable, reference-counted byte string. It lets the Raft log, the WAL stage's queue and the
// peers' send queues hold the same payload without copying it. A copy costs one atomic increment.
// The default value is the empty string and allocates nothing. Any thread may read it.
class SharedBytes {
 public:
  SharedBytes() = default;
  explicit SharedBytes(std::string bytes)
      : bytes_(bytes.empty() ? nullptr : std::make_shared<const std::string>(std::move(bytes))) {}

  std::string_view view() const { return bytes_ ? std::string_view(*bytes_) : std::string_view(); }
  size_t size() const { return bytes_ ? bytes_->size() : 0; }
  bool empty() const { return size() == 0; }
  // Prefetches the size and the reference count into the CPU cache.
  void Prefetch() const { __builtin_prefetch(bytes_.get(), /*for writing*/ 1); }

  friend bool operator==(const SharedBytes& a, const SharedBytes& b) {
    return a.view() == b.view();
  }

 private:
  std::shared_ptr<const std::string> bytes_;
};

// Big-endian integers, as used in the keys of etcd's buckets.
inline void AppendBigEndian64(std::string* out, uint64_t v) {
  const uint64_t be = std::byteswap(v);
  out->append(reinterpret_cast<const char*>(&be), sizeof(be));
}
inline std::string BigEndian64(uint64_t v) {
  std::string out;
  AppendBigEndian64(&out, v);
  return out;
}
// REQUIRES: bytes.size() >= 8.
inline uint64_t ReadBigEndian64(std::string_view bytes) {
  uint64_t be;
  std::memcpy(&be, bytes.data(), sizeof(be));
  return std::byteswap(be);
}
// Little-endian integers, as used in WAL frames and bbolt pages.
inline void AppendLittleEndian64(std::string* out, uint64_t v) {
  out->append(reinterpret_cast<const char*>(&v), sizeof(v));
}
// REQUIRES: bytes.size() >= 8.
inline uint64_t ReadLittleEndian64(std::string_view bytes) {
  uint64_t v;
  std::memcpy(&v, bytes.data(), sizeof(v));
  return v;
}
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
              "these helpers require a little-endian CPU");

}  // namespace kvorum
