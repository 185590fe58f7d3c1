#pragma once
// Reads the archives that kvorum-backup writes: a gzip-compressed tar file with one snapshot.
//
// The bbolt reader needs random access, so the snapshot is extracted to a temporary file. That file
// is unlinked before it is written, and no name in the archive is ever used as a path.

#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/cli/command.h"

namespace kvorum::utl {

// Returns `file` itself unless it begins with gzip's magic number. Otherwise verifies the whole
// archive and returns the snapshot in it, which occupies disk space in `scratch_dir` until it is
// closed. `path` is the name of `file` for messages. Uses about 1 MiB of memory.
//
// Errors: DataLoss if the archive is damaged, InvalidArgument if it holds anything but one regular
// file, ResourceExhausted if the snapshot does not fit in `scratch_dir`.
StatusOr<std::unique_ptr<File>> ExtractIfArchive(std::unique_ptr<File> file,
                                                 const std::string& path,
                                                 const std::string& scratch_dir,
                                                 const cli::CommandContext& context);

// Returns $TMPDIR if it is set. The default is /var/tmp, because /tmp is often backed by memory.
std::string DefaultScratchDir(Env& env);

}  // namespace kvorum::utl
