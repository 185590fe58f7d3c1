#include "mvcc/backend/files/manifest_format.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "base/strings.h"
#include "base/varint.h"

namespace kvorum::mvcc {

namespace {

constexpr size_t kManifestLengthOffset = 4;
constexpr uint32_t kManifestCrcMaskDelta = 0xa282ead8;

// The fields that RocksDB 7.8 to 11.8 write for the backend (db/version_edit.h).
enum ManifestTag : uint64_t {
  kTagComparator = 1,
  kTagLogNumber = 2,
  kTagNextFileNumber = 3,
  kTagLastSequence = 4,
  kTagDeletedFile = 6,
  kTagPrevLogNumber = 9,
  kTagMinLogNumberToKeep = 10,
  kTagNewFile = 103,
  kTagMaxColumnFamily = 203,
};
// A field whose tag has this bit is a string that readers may ignore.
constexpr uint64_t kIgnorableTagBit = 1 << 13;
constexpr uint64_t kEndOfFileAttributes = 1;

size_t ManifestPayloadBytes(std::string_view header) {
  uint16_t length;
  std::memcpy(&length, header.data() + kManifestLengthOffset, sizeof(length));
  return length;
}

bool SkipEditNumber(std::string_view* in) {
  uint64_t number = 0;
  return ReadVarint(in, &number);
}

bool SkipEditString(std::string_view* in) {
  uint64_t length = 0;
  if (!ReadVarint(in, &length) || length > in->size()) return false;
  in->remove_prefix(length);
  return true;
}

// The field holds the level, the number, the size, the ranges of keys and of sequence numbers, and
// a list of attributes.
bool ReadNewFile(std::string_view* in, ManifestEdit::SstFile* file) {
  if (!SkipEditNumber(in) || !ReadVarint(in, &file->number) || !ReadVarint(in, &file->bytes) ||
      !SkipEditString(in) || !SkipEditString(in) || !SkipEditNumber(in) || !SkipEditNumber(in)) {
    return false;
  }
  for (uint64_t attribute = 0; ReadVarint(in, &attribute);) {
    if (attribute == kEndOfFileAttributes) return true;
    if (!SkipEditString(in)) break;
  }
  return false;
}

bool ReadEditField(std::string_view* in, ManifestEdit* edit) {
  uint64_t tag = 0;
  if (!ReadVarint(in, &tag)) return false;
  switch (tag) {
    case kTagComparator:
      return SkipEditString(in);
    case kTagNextFileNumber:
      edit->sets_next_file_number = true;
      return SkipEditNumber(in);
    case kTagLogNumber:
    case kTagLastSequence:
    case kTagPrevLogNumber:
    case kTagMinLogNumberToKeep:
    case kTagMaxColumnFamily:
      return SkipEditNumber(in);
    case kTagDeletedFile:
      return SkipEditNumber(in) && ReadVarint(in, &edit->deleted.emplace_back());
    case kTagNewFile:
      return ReadNewFile(in, &edit->added.emplace_back());
    default:
      return (tag & kIgnorableTagBit) != 0 && SkipEditString(in);
  }
}

std::optional<ManifestEdit> ParseManifestEdit(std::string_view in, size_t end_offset) {
  ManifestEdit edit;
  edit.end_offset = end_offset;
  while (!in.empty()) {
    if (!ReadEditField(&in, &edit)) return std::nullopt;
  }
  return edit;
}

}  // namespace

std::string_view ManifestRecordAt(std::string_view blocks, size_t offset) {
  const size_t bytes = kManifestHeaderBytes + ManifestPayloadBytes(blocks.substr(offset));
  const size_t left_in_block = kManifestBlockBytes - offset % kManifestBlockBytes;
  return blocks.substr(offset, std::min(bytes, left_in_block));
}

bool IsIntactManifestRecord(std::string_view record) {
  if (record.size() < kManifestHeaderBytes) return false;
  uint32_t stored;
  std::memcpy(&stored, record.data(), sizeof(stored));
  const uint32_t crc = Crc32c(0, record.substr(kManifestTypeOffset));
  return stored == (crc >> 15 | crc << 17) + kManifestCrcMaskDelta;
}

StatusOr<std::vector<ManifestEdit>> ParseManifest(std::string_view manifest) {
  std::vector<ManifestEdit> edits;
  std::string payload;
  for (size_t offset = 0; offset + kManifestHeaderBytes <= manifest.size();) {
    const std::string_view record = ManifestRecordAt(manifest, offset);
    offset += record.size();
    if (record.size() < kManifestHeaderBytes) continue;  // The padding of a block.
    // The checksum does not cover the length, so it can match a record whose length is too large.
    if (record.size() < kManifestHeaderBytes + ManifestPayloadBytes(record)) {
      if (offset == manifest.size()) break;
      return absl::DataLossError(StrCat("invalid record length before offset ", offset));
    }
    if (!IsIntactManifestRecord(record)) {
      return absl::DataLossError(StrCat("checksum mismatch before offset ", offset));
    }
    payload.append(record.substr(kManifestHeaderBytes));
    const char type = record[kManifestTypeOffset];
    if (type != kManifestFullType && type != kManifestLastType) continue;
    std::optional<ManifestEdit> edit = ParseManifestEdit(payload, offset);
    if (!edit) return absl::DataLossError(StrCat("unsupported edit before offset ", offset));
    edits.push_back(*std::move(edit));
    payload.clear();
  }
  return edits;
}

}  // namespace kvorum::mvcc
