#include "mvcc/backend/directory/store_dir.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/files/durable_dirs.h"
#include "base/files/replace_file.h"
#include "base/files/unused_path.h"
#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::mvcc {

namespace {

constexpr std::string_view kNameFile = "STORE";
constexpr std::string_view kNameFileTemp = "STORE.tmp";
constexpr std::string_view kDirPrefix = "store-";

std::string StoreDirName(uint64_t n) { return std::string(kDirPrefix) + std::to_string(n); }

// The current store may be a symbolic link to a directory with another store's name.
bool IsSameDirectory(Env& env, const std::string& a, const std::string& b) {
  if (a == b) return true;
  const StatusOr<FileInfo> first = env.Stat(a);
  const StatusOr<FileInfo> second = env.Stat(b);
  return first.ok() && second.ok() && first->inode != 0 && first->inode == second->inode &&
         first->device == second->device;
}

// Returns the error for a STORE file that does not lead to a store, with the next step.
Status BadNameFile(Env& env, const std::string& member_dir, std::string_view cause) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListStoreDirs(env, member_dir));
  const std::string advice =
      names.empty()
          ? "There is no backend directory (store-<n>); replace the member or restore a backup"
          : StrCat("Backend directories found: ", absl::StrJoin(names, ", "),
                   ". Write the name of the current one, normally the highest number, to the file");
  return absl::DataLossError(StrCat(JoinPath(member_dir, kNameFile), " ", cause, ". ", advice));
}

Status CheckStoreDirExists(Env& env, const std::string& member_dir, const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(path));
  if (exists) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListStoreDirs(env, member_dir));
  const auto is_path = [&](const std::string& name) { return JoinPath(member_dir, name) == path; };
  if (std::ranges::any_of(names, is_path)) {
    return absl::DataLossError(
        StrCat(path, " is a symbolic link whose target does not exist. Mount its volume, or ",
               "correct the link"));
  }
  return BadNameFile(env, member_dir, StrCat("names ", path, ", which does not exist"));
}

// Returns false if the directory is only the remains of an interrupted CreateStoreDir.
bool MayHoldAppliedEntries(BackendOptions options, const std::vector<std::string>& files) {
  const auto is_table = [](const std::string& name) { return name.ends_with(".sst"); };
  if (std::ranges::none_of(files, is_table)) return false;
  options.create = false;
  options.read_only = true;
  const StatusOr<std::unique_ptr<Backend>> backend = OpenBackend(options);
  if (!backend.ok()) return true;
  const auto index = (*backend)->Get(Bucket::kMeta, kConsistentIndexKey);
  return !index.ok() || index->value_or(BigEndian64(0)) != BigEndian64(0);
}

// Leaves an empty directory, or nothing, at `options.directory`.
Status ClearStoreDir(const BackendOptions& options) {
  Env& env = *options.env;
  const std::string& path = options.directory;
  const StatusOr<std::vector<std::string>> files = env.List(path);
  if (absl::IsNotFound(files.status())) return absl::OkStatus();
  RETURN_IF_ERROR(files.status());
  // An empty directory may be a mount point or a symbolic link that the operator has prepared.
  if (files->empty()) return absl::OkStatus();
  if (!MayHoldAppliedEntries(options, *files)) return RemoveStoreTree(env, path);
  return KeepOrphanedStore(env, path);
}

StatusOr<uint64_t> ReadId(Backend& backend, std::string_view key) {
  ASSIGN_OR_RETURN(const std::optional<std::string> row, backend.Get(Bucket::kLocal, key));
  if (!row || row->size() != 8)
    return absl::DataLossError("the RocksDB backend has no member ID and cluster ID");
  return ReadBigEndian64(*row);
}

Status CheckIdentity(Backend& backend, const StoreIdentity& expected) {
  ASSIGN_OR_RETURN(const uint64_t cluster, ReadId(backend, kClusterIdKey));
  ASSIGN_OR_RETURN(const uint64_t member, ReadId(backend, kMemberIdKey));
  const StoreIdentity found{ClusterId(cluster), MemberId(member)};
  if (found == expected) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the RocksDB backend belongs to member " + HexId(found.member) + " of cluster " +
      HexId(found.cluster) + ", but the WAL belongs to member " + HexId(expected.member) +
      " of cluster " + HexId(expected.cluster) +
      ". Check that --data-dir and --wal-dir belong to the same member");
}

}  // namespace

bool IsStoreDirName(std::string_view name) {
  if (!name.starts_with(kDirPrefix)) return false;
  uint64_t n = 0;
  std::from_chars(name.begin() + kDirPrefix.size(), name.end(), n);
  return name == StoreDirName(n);
}

std::string StoreDirPath(const std::string& member_dir, uint64_t n) {
  return JoinPath(member_dir, StoreDirName(n));
}

StatusOr<std::string> CurrentStoreDir(Env& env, const std::string& member_dir) {
  ASSIGN_OR_RETURN(std::string line, env.ReadFile(JoinPath(member_dir, kNameFile)));
  while (!line.empty() && line.back() == '\n') line.pop_back();
  if (IsStoreDirName(line)) return JoinPath(member_dir, line);
  constexpr size_t kQuotedBytesMax = 64;
  return BadNameFile(env, member_dir,
                     StrCat("does not name a backend directory: it contains ",
                            GoQuote(line.substr(0, kQuotedBytesMax))));
}

StatusOr<std::vector<std::string>> ListStoreDirs(Env& env, const std::string& member_dir) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(member_dir));
  std::erase_if(names, [](const std::string& name) { return !IsStoreDirName(name); });
  return names;
}

StatusOr<std::unique_ptr<Backend>> OpenStoreDir(const StoreDirOptions& options) {
  BackendOptions backend_options = options.backend;
  backend_options.env = options.env;
  backend_options.create = false;
  ASSIGN_OR_RETURN(backend_options.directory, CurrentStoreDir(*options.env, options.member_dir));
  // RocksDB would create a missing directory before it reports the error.
  RETURN_IF_ERROR(CheckStoreDirExists(*options.env, options.member_dir, backend_options.directory));
  ASSIGN_OR_RETURN(std::unique_ptr<Backend> backend, OpenBackend(backend_options));
  RETURN_IF_ERROR(CheckIdentity(*backend, options.identity), backend_options.directory);
  return backend;
}

Status VerifyStoreDir(StoreDirOptions options) {
  options.backend.read_only = true;
  return OpenStoreDir(options).status();
}

StatusOr<std::unique_ptr<Backend>> CreateStoreDir(const StoreDirOptions& options, uint64_t n) {
  BackendOptions backend_options = options.backend;
  backend_options.env = options.env;
  backend_options.create = true;
  backend_options.directory = StoreDirPath(options.member_dir, n);
  RETURN_IF_ERROR(ClearStoreDir(backend_options));
  RETURN_IF_ERROR(options.env->CreateDirs(backend_options.directory));
  ASSIGN_OR_RETURN(std::unique_ptr<Backend> backend, OpenBackend(backend_options));
  Batch& batch = backend->batch();
  batch.Put(Bucket::kLocal, kClusterIdKey, BigEndian64(options.identity.cluster.value()));
  batch.Put(Bucket::kLocal, kMemberIdKey, BigEndian64(options.identity.member.value()));
  // etcd writes this row at its first start, and the hash that members compare covers it.
  batch.Put(Bucket::kAuth, kAuthRevisionKey, BigEndian64(1));
  const int64_t size = kEmptyStoreBytes + backend->TakeSizeDelta();
  RETURN_IF_ERROR(backend->Commit(
      {},
      Counters{.current_revision = Revision(1), .size_in_use_bytes = size, .size_bytes = size}));
  RETURN_IF_ERROR(backend->Flush());
  return backend;
}

Status PublishStoreDir(Env& env, const std::string& member_dir, uint64_t n) {
  // The directory entry must be durable before STORE refers to it.
  RETURN_IF_ERROR(env.SyncDir(member_dir));
  return ReplaceFile(env, JoinPath(member_dir, kNameFile), StoreDirName(n) + "\n",
                     JoinPath(member_dir, kNameFileTemp));
}

Status RemoveStoreDir(Env& env, const std::string& member_dir, uint64_t n) {
  return RemoveStoreTree(env, StoreDirPath(member_dir, n));
}

Status RemoveStoreTree(Env& env, const std::string& path) {
  const StatusOr<FileInfo> info = env.Stat(path);
  if (info.ok() && info->is_symlink) {
    LOG_WARN(
        "removing the symbolic link to an obsolete backend directory; the files that it points to "
        "are kept",
        {"path", path});
  } else if (info.ok() && info->is_directory) {
    // The newest SST file of an import has its applied index. If a crash left it without the
    // others, the next start could not prove that the directory is a copy, and would keep it.
    ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(path));
    for (auto name = names.rbegin(); name != names.rend(); ++name) {
      if (name->ends_with(".sst")) RETURN_IF_ERROR(env.RemoveAll(JoinPath(path, *name)));
    }
  }
  return env.RemoveAll(path);
}

Status KeepOrphanedStore(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::string kept, UnusedPath(env, path + ".orphaned", "-"));
  RETURN_IF_ERROR(env.Rename(path, kept));
  LOG_WARN("found a backend directory that the STORE file does not name; keeping it",
           {"path", path}, {"moved-to", kept});
  return env.SyncDir(ParentDir(path));
}

Status DisownStoreDir(Env& env, const std::string& member_dir) {
  const Status removed = env.RemoveFile(JoinPath(member_dir, kNameFile));
  if (!removed.ok() && !absl::IsNotFound(removed)) return removed;
  return env.SyncDir(member_dir);
}

Status RemoveStaleStoreDirs(Env& env, const std::string& member_dir) {
  const StatusOr<std::string> current = CurrentStoreDir(env, member_dir);
  if (!current.ok() && !absl::IsNotFound(current.status())) return current.status();
  if (current.ok()) {
    // STORE may be damaged, and one of the other directories may be the only store.
    ASSIGN_OR_RETURN(const bool exists, env.CheckExists(*current));
    if (!exists) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListStoreDirs(env, member_dir));
  for (const std::string& name : names) {
    const std::string path = JoinPath(member_dir, name);
    if (current.ok() && IsSameDirectory(env, path, *current)) continue;
    LOG_INFO("removing an obsolete backend directory", {"path", path});
    RETURN_IF_ERROR(RemoveStoreTree(env, path));
  }
  return env.SyncDir(member_dir);
}

}  // namespace kvorum::mvcc
