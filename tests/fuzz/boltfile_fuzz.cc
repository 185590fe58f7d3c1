// Fuzzes the bbolt file reader, both with the raw input and with the meta page checksums corrected,
// because the reader stops at a bad checksum.
#include <string>

#include "mvcc/boltfile/meta.h"
#include "tests/fuzz/target.h"
#include "tests/mvcc/boltfile/use_image.h"

namespace kvorum::mvcc::boltfile::boltfile_fuzz {
namespace {

constexpr size_t kMetaBytes = 64;

// REQUIRES: `meta` has kMetaBytes bytes.
std::string WithGoodChecksum(std::string_view meta) {
  return EncodeMeta({.page_bytes = Load<uint32_t>(meta.substr(8)),
                     .root = Load<uint64_t>(meta.substr(16)),
                     .root_sequence = Load<uint64_t>(meta.substr(24)),
                     .freelist = Load<uint64_t>(meta.substr(32)),
                     .pages = Load<uint64_t>(meta.substr(40)),
                     .txid = Load<uint64_t>(meta.substr(48))});
}

std::string WithGoodChecksums(std::string image) {
  size_t at = kPageHeaderBytes;
  for (int page = 0; page < 2 && at + kMetaBytes <= image.size(); ++page) {
    const std::string meta = WithGoodChecksum(std::string_view(image).substr(at, kMetaBytes));
    image.replace(at, kMetaBytes, meta);
    at += Load<uint32_t>(std::string_view(meta).substr(8));
  }
  return image;
}

}  // namespace

KVORUM_FUZZ(boltfile, bytes) {
  (void)UseImage(bytes);
  (void)UseImage(WithGoodChecksums(std::string(bytes)));
}

}  // namespace kvorum::mvcc::boltfile::boltfile_fuzz
