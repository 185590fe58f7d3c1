#pragma once
// Reads the intact records of a damaged backend, one SST file at a time, and writes nothing.
//
// An iterator over the whole database cannot pass a damaged block without also skipping the other
// files' records in that key range. RocksDB verifies the checksum of every block that is returned.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/schema.h"

namespace kvorum::mvcc {

// The keys in this file are those of BackendKey.
struct LiveSstFile {
  std::string path;
  int level = 0;
  std::string smallest;
  std::string largest;
};

// Returns the files that the MANIFEST lists, even missing ones. A record in a later file replaces
// that of an earlier one. A damaged CURRENT is ignored if there is only one MANIFEST.
StatusOr<std::vector<LiveSstFile>> ListSstFilesOldestFirst(Env& env, const std::string& dir);

// A file may have unreadable records and deletions with first <= key < end.
struct LostRange {
  std::string first;
  std::string end;
  Status cause;  // It names the file.
};

struct SstVisitor {
  using IsDeleted = std::function<bool(Bucket bucket, std::string_view key)>;
  // Is called first, and only if the file has deletions. RocksDB 7.8 cannot list them, so the
  // visitor tests the keys that it has from earlier files.
  std::function<Status(const IsDeleted& is_deleted)> on_deletions;
  std::function<Status(Bucket bucket, std::string_view key, std::string_view value)> on_record;
};

// Visits the intact records in order, and returns the ranges of the others. That is the whole file
// if it is missing, or if its footer, index or properties are damaged. Fails only for the visitor's
// errors and for those that are not damage, such as EACCES.
StatusOr<std::vector<LostRange>> SalvageSstFile(Env& env, const LiveSstFile& file,
                                                const SstVisitor& visitor);

}  // namespace kvorum::mvcc
