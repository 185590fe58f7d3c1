#pragma once
// Decodes RocksDB's MANIFEST, for the recovery of files that RocksDB itself refuses.
//
// A MANIFEST is a log of edits, each of which adds and deletes SST files. A record never crosses a
// block boundary, so an edit may span several records. A record's header holds a masked CRC-32C of
// the type and the payload (4 bytes), the payload length (2) and the type (1).

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::mvcc {

inline constexpr size_t kManifestBlockBytes = 32 << 10;
inline constexpr size_t kManifestHeaderBytes = 7;
inline constexpr size_t kManifestTypeOffset = 6;
inline constexpr char kManifestFullType = 1;
inline constexpr char kManifestFirstType = 2;  // The first fragment of an edit that spans blocks.
inline constexpr char kManifestLastType = 4;

// Returns the record at `offset`, cut at the end of its block or of `blocks`.
// REQUIRES: `blocks` begins at a block boundary, and contains the whole header.
std::string_view ManifestRecordAt(std::string_view blocks, size_t offset);
bool IsIntactManifestRecord(std::string_view record);

struct ManifestEdit {
  struct SstFile {
    uint64_t number = 0;
    uint64_t bytes = 0;
  };
  size_t end_offset = 0;
  // Deletions apply first. A file that moves to another level is in both lists.
  std::vector<uint64_t> deleted;
  std::vector<SstFile> added;
  // RocksDB cannot open a MANIFEST that ends before the first such edit.
  bool sets_next_file_number = false;
};

// Ignores a last edit that is cut short, as RocksDB does. Returns DataLoss if a record is damaged,
// or if an edit needs a feature that the backend does not use, such as a second column family.
StatusOr<std::vector<ManifestEdit>> ParseManifest(std::string_view manifest);

}  // namespace kvorum::mvcc
