#include "cmd/kvorumutl/database/database_file.h"

#include <cctype>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorumutl/database/backup_archive.h"

namespace kvorum::utl {

StatusOr<DatabaseFile> OpenDatabase(const std::string& path, FileLock::Kind kind,
                                    const cli::Invocation& invocation,
                                    const cli::CommandContext& context) {
  DatabaseFile database;
  StatusOr<std::unique_ptr<FileLock>> lock =
      FileLock::Take(path, kind, invocation.flags.Time("timeout"), *context.env);
  if (!lock.ok()) return WithGoErrorText(lock.status());
  database.lock = *std::move(lock);
  StatusOr<std::unique_ptr<File>> file = context.env->Open(path, OpenMode::kRead);
  if (!file.ok()) return WithGoErrorText(file.status());
  database.file = *std::move(file);
  return database;
}

StatusOr<DatabaseFile> OpenSnapshotFile(const std::string& path, const cli::Invocation& invocation,
                                        const cli::CommandContext& context) {
  ASSIGN_OR_RETURN(DatabaseFile database,
                   OpenDatabase(path, FileLock::Kind::kShared, invocation, context));
  ASSIGN_OR_RETURN(database.file, ExtractIfArchive(std::move(database.file), path,
                                                   DefaultScratchDir(*context.env), context));
  return database;
}

Status CheckExists(const std::string& path, const cli::CommandContext& context) {
  return WithGoErrorText(context.env->Stat(path).status());
}

Status WithGoErrorText(const Status& status) {
  const bool from_system =
      absl::IsNotFound(status) || absl::IsInternal(status) || absl::IsResourceExhausted(status);
  std::string text(ToStd(status.message()));
  // The Env's messages end with the text of strerror, which starts with a capital letter.
  const size_t colon = text.rfind(": ");
  if (!from_system || colon == std::string::npos) return status;
  char& first = text[colon + 2];
  first = static_cast<char>(std::tolower(static_cast<unsigned char>(first)));
  return Status(status.code(), text);
}

}  // namespace kvorum::utl
