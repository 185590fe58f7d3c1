#pragma once
// Opening a database file that a command was given.

#include <memory>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "utl/command.h"
#include "utl/file_lock.h"

namespace kvorum::utl {

struct DatabaseFile {
  std::unique_ptr<FileLock> lock;
  std::unique_ptr<File> file;  // to be read
};

// The file, kept from changing. Errors: of Take and Env::Open.
StatusOr<DatabaseFile> OpenDatabase(const std::string& path, FileLock::Kind kind,
                                    const Invocation& invocation, const Surroundings& around);

// Opens a bbolt file or a backup archive (backup_archive.h) under a shared lock.
StatusOr<DatabaseFile> OpenSnapshotFile(const std::string& path, const Invocation& invocation,
                                        const Surroundings& around);

// Whether there is something at `path`; NotFound and the like with Go's text if not.
Status CheckExists(const std::string& path, const Surroundings& around);

// An error of the system as Go words it: "open x: no such file or directory".
Status AsGoSays(const Status& status);

}  // namespace kvorum::utl
