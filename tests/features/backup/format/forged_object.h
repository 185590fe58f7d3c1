#pragma once
// Builds unencrypted envelopes with valid checksums around arbitrary payloads, as
// features/backup/format.md specifies, and changes stored objects.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::backup {

class ForgedObject {
 public:
  static constexpr uint32_t kFinal = uint32_t{1} << 31;

  explicit ForgedObject(std::string_view header, uint32_t layout = 1)
      : bytes_("KVBACKUP" + Checked(Number(header.size() << 16 | layout)) + Checked(header)),
        crc_(Crc32c(0, header)) {}
  static ForgedObject Named(const std::string& path) { return ForgedObject('\0' + path); }

  ForgedObject& Word(uint32_t word) {
    bytes_ += Checked(Number(word));
    crc_ = Crc32c(crc_, Number(word));
    return *this;
  }
  ForgedObject& Frame(std::string_view payload, uint32_t flags = kFinal) {
    Word(payload.size() | flags);
    crc_ = Crc32c(crc_, payload);
    bytes_.append(payload).append(Number(crc_));
    return *this;
  }

  const std::string& bytes() const { return bytes_; }

 private:
  static std::string Number(uint32_t value) {
    std::string bytes;
    AppendLittleEndian64(&bytes, value);
    return bytes.substr(0, 4);
  }
  static std::string Checked(std::string_view bytes) {
    return std::string(bytes) + Number(Crc32c(0, bytes));
  }

  std::string bytes_;
  uint32_t crc_;
};

inline void PutRawObject(MemoryObjectStore& store, const std::string& path, std::string bytes) {
  absl::MutexLock lock(&store.bucket().mutex);
  store.bucket().objects[path] = std::move(bytes);
}

}  // namespace kvorum::backup
