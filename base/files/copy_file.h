#pragma once
// Functions that copy and move files through an Env.

#include <cstdint>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum {

// Copies the first `size` bytes of `from` to the file `to`, replacing its contents. Syncs the file
// but not its directory. Long runs of zeros become holes in a sparse file.
Status CopyFile(Env& env, File& from, uint64_t size, const std::string& to);
Status CopyWholeFile(Env& env, const std::string& from, const std::string& to);

// Creates a hard link, or falls back to CopyFile if that fails. Does not sync the directory.
Status LinkOrCopyFile(Env& env, const std::string& from, const std::string& to);

// Moves a file, even across file systems, by linking or copying it to "<to>.tmp" and renaming that.
// Removes the source once the new name is durable. The caller syncs the source's directory.
Status MoveFile(Env& env, const std::string& from, const std::string& to);

}  // namespace kvorum
