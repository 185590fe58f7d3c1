#include "mvcc/backend/directory/store_rollback.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/copy_file.h"
#include "base/files/replace_file.h"
#include "base/files/unused_path.h"

namespace kvorum::mvcc {

namespace {

constexpr char kRollbackTempName[] = "rollback.tmp";
constexpr char kKeptStoreSuffix[] = ".incomplete";

// Holds an unfinished copy or the new empty store, and never the only copy of a file.
std::string RollbackScratchDir(const std::string& member_dir) {
  return JoinPath(member_dir, kRollbackTempName);
}

Status KeepStoreFile(Env& env, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const FileInfo info, env.Stat(from));
  if (info.is_directory) return absl::OkStatus();  // A rollback changes no subdirectory.
  if (from.ends_with(".sst")) return LinkOrCopyFile(env, from, to);
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(from, OpenMode::kRead));
  return CopyFile(env, *file, info.size, to);
}

// Returns true if KeepStoreFile has nothing to add. Returns false if a file is unreadable.
bool IsStoreFileKept(Env& env, const std::string& from, const std::string& to) {
  const StatusOr<FileInfo> file = env.Stat(from);
  if (file.ok() && file->is_directory) return true;
  const StatusOr<FileInfo> copy = env.Stat(to);
  if (!file.ok() || !copy.ok() || copy->is_symlink || file->size != copy->size) return false;
  if (file->inode != 0 && file->inode == copy->inode && file->device == copy->device) return true;
  const StatusOr<std::string> bytes = env.ReadFile(from);
  return bytes.ok() && bytes == env.ReadFile(to);
}

// Returns the directory in which an earlier rollback has kept all files of `dir`, if there is one.
StatusOr<std::optional<std::string>> FindKeptStore(Env& env, const std::string& member_dir,
                                                   const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  ASSIGN_OR_RETURN(const std::vector<std::string> siblings, env.List(member_dir));
  for (const std::string& sibling : siblings) {
    std::string kept = JoinPath(member_dir, sibling);
    if (!kept.starts_with(dir + kKeptStoreSuffix)) continue;
    const StatusOr<FileInfo> info = env.Stat(kept);
    const auto is_kept = [&](const std::string& name) {
      return name == kRollbackTempName ||
             IsStoreFileKept(env, JoinPath(dir, name), JoinPath(kept, name));
    };
    if (info.ok() && !info->is_symlink && std::ranges::all_of(names, is_kept)) return kept;
  }
  return std::nullopt;
}

Status ReplaceStoreFile(Env& env, const std::string& dir, const std::string& name,
                        std::string_view bytes) {
  return ReplaceFile(env, JoinPath(dir, name), bytes, JoinPath(dir, kRollbackTempName));
}

template <typename Filter>
Status RemoveStoreFiles(Env& env, const std::string& dir, const Filter& is_removed) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  for (const std::string& name : names) {
    if (is_removed(name)) RETURN_IF_ERROR(env.RemoveFile(JoinPath(dir, name)));
  }
  return env.SyncDir(dir);
}

Status InstallManifest(Env& env, const std::string& dir, const std::string& manifest_name,
                       std::string_view manifest) {
  RETURN_IF_ERROR(ReplaceStoreFile(env, dir, manifest_name, manifest));
  RETURN_IF_ERROR(ReplaceStoreFile(env, dir, "CURRENT", manifest_name + "\n"));
  return RemoveStoreFiles(env, dir, [&](const std::string& name) {
    return name.starts_with("MANIFEST-") && name != manifest_name;
  });
}

// Creates an empty store elsewhere and copies it in, because CreateStoreDir would remove `dir`.
Status InstallEmptyStore(StoreDirOptions options, const std::string& dir) {
  Env& env = *options.env;
  options.member_dir = RollbackScratchDir(options.member_dir);
  const absl::Cleanup remove = [&] { env.RemoveAll(options.member_dir).IgnoreError(); };
  RETURN_IF_ERROR(CreateStoreDir(options, 0).status());
  const std::string empty = StoreDirPath(options.member_dir, 0);
  ASSIGN_OR_RETURN(const std::string current, env.ReadFile(JoinPath(empty, "CURRENT")));
  const std::string manifest_name = current.substr(0, current.find('\n'));
  ASSIGN_OR_RETURN(const std::string manifest, env.ReadFile(JoinPath(empty, manifest_name)));

  // With this CURRENT and no MANIFEST, the store remains recognizable as incomplete. No old
  // MANIFEST may survive, because the new SST file reuses a number.
  RETURN_IF_ERROR(ReplaceStoreFile(env, dir, "CURRENT", "MANIFEST-000000\n"));
  RETURN_IF_ERROR(RemoveStoreFiles(env, dir, [](const std::string& name) {
    return name.starts_with("MANIFEST-") || name.ends_with(".sst");
  }));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(empty));
  for (const std::string& name : names) {
    if (!name.ends_with(".sst")) continue;
    ASSIGN_OR_RETURN(const std::string bytes, env.ReadFile(JoinPath(empty, name)));
    RETURN_IF_ERROR(ReplaceStoreFile(env, dir, name, bytes));
  }
  return InstallManifest(env, dir, manifest_name, manifest);
}

}  // namespace

StatusOr<std::string> KeepIncompleteStore(Env& env, const std::string& member_dir) {
  ASSIGN_OR_RETURN(const std::string dir, CurrentStoreDir(env, member_dir));
  const std::string scratch = RollbackScratchDir(member_dir);
  RETURN_IF_ERROR(env.RemoveAll(scratch));
  // A rollback that fails at every start must not fill the disk with copies.
  ASSIGN_OR_RETURN(std::optional<std::string> earlier, FindKeptStore(env, member_dir, dir));
  if (earlier) {
    RETURN_IF_ERROR(env.SyncDir(member_dir));
    return *std::move(earlier);
  }
  ASSIGN_OR_RETURN(std::string kept, UnusedPath(env, dir + kKeptStoreSuffix, "-"));
  RETURN_IF_ERROR(env.CreateDir(scratch));
  const absl::Cleanup remove = [&] { env.RemoveAll(scratch).IgnoreError(); };
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(dir));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(KeepStoreFile(env, JoinPath(dir, name), JoinPath(scratch, name)));
  }
  RETURN_IF_ERROR(env.SyncDir(scratch));
  RETURN_IF_ERROR(env.Rename(scratch, kept));
  RETURN_IF_ERROR(env.SyncDir(member_dir));
  return kept;
}

Status RollBackStore(const StoreDirOptions& options, const std::optional<StoreVersion>& version) {
  ASSIGN_OR_RETURN(const std::string dir, CurrentStoreDir(*options.env, options.member_dir));
  if (!version) return InstallEmptyStore(options, dir);
  RETURN_IF_ERROR(InstallManifest(*options.env, dir, version->manifest_name, version->manifest));
  const std::set<std::string> needed(version->sst_files.begin(), version->sst_files.end());
  return RemoveStoreFiles(*options.env, dir, [&](const std::string& name) {
    return name.ends_with(".sst") && !needed.contains(JoinPath(dir, name));
  });
}

}  // namespace kvorum::mvcc
