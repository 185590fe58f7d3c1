#pragma once
// Reads the files of a Context and detects changes to them.

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::tls {

// The attributes that distinguish versions of a file. All are zero if stat() fails. A pipe has only
// its device and inode.
struct FileStamp {
  uint64_t device = 0;
  uint64_t inode = 0;
  int64_t size = 0;
  int64_t modified_ns = 0;
  int64_t changed_ns = 0;

  friend bool operator==(const FileStamp&, const FileStamp&) = default;
};

// Returns one stamp per path. An empty path gets the zero stamp.
std::vector<FileStamp> StampsOf(const std::vector<std::string>& paths);

// Returns true for a named pipe, or a path from a shell's process substitution.
bool IsPipe(const std::string& path);

// Reads a file of at most 64 MiB. Errors have Go's messages ("open a.pem: no such file or
// directory"). Returns NotFound if the file is missing.
//
// A pipe can be read only once, so its contents are kept for all later calls. The first call waits
// up to a minute for the writer.
StatusOr<std::string> ReadWholeFile(const std::string& path);

}  // namespace kvorum::tls
