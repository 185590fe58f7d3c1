#pragma once
// Finds the newest complete version of a store whose directory lacks files.
//
// RocksDB only appends to its files, replaces CURRENT by a rename, and deletes obsolete files. In a
// file-by-file copy of a running member, an SST file or the MANIFEST can therefore be missing or
// cut short, but no byte is wrong. A version is a prefix of a MANIFEST together with the SST files
// that it names, which is exactly the state that a crash after that edit would have left.
//
// The decoded MANIFEST only selects the prefix; RocksDB verifies it when it opens the version.
// Nothing here writes, and the store must not be open for writing.

#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"

namespace kvorum::mvcc {

struct StoreVersion {
  std::string manifest_name;
  std::string manifest;                // The prefix of that file.
  std::vector<std::string> sst_files;  // The paths, of which there is at least one.
};

struct IncompleteStore {
  std::string file;   // The path of a file that is missing or cut short.
  std::string cause;  // A clause that names the file.
  std::optional<StoreVersion> newest_complete;
};

// Returns nullopt if no file of the store in `dir` is missing or cut short, if its MANIFEST is
// corrupt, or if `dir` has neither a CURRENT nor a MANIFEST. `imported` must be true if the store
// may have been built from a bbolt file, so that no version from before the end of that import is
// returned.
StatusOr<std::optional<IncompleteStore>> InspectIncompleteStore(Env& env, const std::string& dir,
                                                                bool imported);

// Returns the highest applied index in any readable SST file in `dir`, or 0.
StatusOr<Index> HighestIndexInSstFiles(Env& env, const std::string& dir);

}  // namespace kvorum::mvcc
