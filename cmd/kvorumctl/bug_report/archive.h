#pragma once
// Writes a .tar.gz archive. zlib compresses it. The ustar header of a regular file is a few lines,
// whereas libarchive would be a new dependency of the static release.

#include <map>
#include <string>

#include "base/status.h"

namespace kvorum::ctl {

// Maps each file's path in the archive, which must be shorter than 100 bytes, to its contents.
using ArchiveFiles = std::map<std::string, std::string>;

// Creates `path` with mode 0600. Fails if it exists, and leaves no file after another error.
// `time` is the files' modification time, in seconds since the Unix epoch.
Status WriteArchive(const std::string& path, const ArchiveFiles& files, int64_t time);

}  // namespace kvorum::ctl
