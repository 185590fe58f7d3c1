#pragma once
// Opens and locks the bbolt file that a command operates on.

#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/cli/command.h"
#include "cmd/kvorumutl/database/file_lock.h"

namespace kvorum::utl {

struct DatabaseFile {
  std::unique_ptr<FileLock> lock;
  std::unique_ptr<File> file;  // Opened read-only.
};

// Locks the file, waiting up to --timeout, and opens it. Returns the errors of FileLock::Take and
// Env::Open, in Go's wording.
StatusOr<DatabaseFile> OpenDatabase(const std::string& path, FileLock::Kind kind,
                                    const cli::Invocation& invocation,
                                    const cli::CommandContext& context);

// Opens a bbolt file or a backup archive (backup_archive.h) under a shared lock.
StatusOr<DatabaseFile> OpenSnapshotFile(const std::string& path, const cli::Invocation& invocation,
                                        const cli::CommandContext& context);

// Returns OK if `path` exists, and otherwise an error such as NotFound in Go's wording.
Status CheckExists(const std::string& path, const cli::CommandContext& context);

// Rewords a system error as Go prints it: "open x: no such file or directory".
Status WithGoErrorText(const Status& status);

}  // namespace kvorum::utl
