#include "wal/snap/snap_db.h"

#include <absl/strings/str_format.h>

#include <charconv>
#include <optional>

#include "base/check.h"
#include "base/failpoint/failpoint.h"
#include "base/files/env_posix.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "wal/purge.h"

namespace kvorum::wal::snap {
namespace {

constexpr std::string_view kPartialPrefix = "tmp";
constexpr std::string_view kCopyPrefix = "db.tmp.";
// Far more than the expected number of concurrent transfers and files leaked since startup.
constexpr int kPartialNamesMax = 1024;

metrics::Histogram& db_fsync_seconds = metrics::Default().AddHistogram(
    "etcd_snap_db_fsync_duration_seconds", "The latency distributions of fsyncing .snap.db file",
    metrics::ExponentialBounds(.001, 2, 14));

// Makes the names in `dir` durable.
Status SyncNames(Env& env, const std::string& dir) {
  if (const auto error = FAILPOINT_TEXT(snapDBDirSyncError)) return absl::InternalError(*error);
  return env.SyncDir(dir);
}

}  // namespace

SnapDbReceiver::SnapDbReceiver(Env& env, std::string dir, Index index, uint64_t reserve_bytes,
                               std::string tmp_path, std::unique_ptr<File> file)
    : env_(env),
      dir_(std::move(dir)),
      index_(index),
      reserve_bytes_(reserve_bytes),
      tmp_path_(std::move(tmp_path)),
      file_(std::move(file)) {}

StatusOr<std::unique_ptr<SnapDbReceiver>> SnapDbReceiver::Create(Env& env, const std::string& dir,
                                                                 Index index,
                                                                 uint64_t reserve_bytes) {
  for (int n = 0; n < kPartialNamesMax; ++n) {
    const std::string path = JoinPath(dir, StrCat(kPartialPrefix, n));
    auto file = env.Open(path, OpenMode::kCreateNew);
    if (absl::IsAlreadyExists(file.status())) continue;
    if (!file.ok()) return file.status();
    return std::unique_ptr<SnapDbReceiver>(
        new SnapDbReceiver(env, dir, index, reserve_bytes, path, *std::move(file)));
  }
  return absl::ResourceExhaustedError(StrCat("snap: too many partial database files in ", dir));
}

SnapDbReceiver::~SnapDbReceiver() {
  if (file_ == nullptr) return;
  file_.reset();
  env_.RemoveFile(tmp_path_).IgnoreError();
}

Status SnapDbReceiver::Append(std::string_view bytes) {
  CHECK(file_ != nullptr) << "called after Commit()";
  ASSIGN_OR_RETURN(const uint64_t free, env_.FreeBytes(dir_));
  if (free < bytes.size() + reserve_bytes_) {
    return absl::ResourceExhaustedError(
        StrCat("not enough disk space for the received snapshot in ", dir_, ": after ", bytes_,
               " bytes were written, ", free, " bytes are free, and ", reserve_bytes_,
               " are reserved for the WAL"));
  }
  RETURN_IF_ERROR(file_->WriteAt(bytes_, bytes));
  WriteBehind(*file_, bytes_, bytes.size());
  bytes_ += bytes.size();
  return absl::OkStatus();
}

Status SnapDbReceiver::Commit() {
  CHECK(file_ != nullptr) << "twice";
  const TimePoint begin = std::chrono::steady_clock::now();
  RETURN_IF_ERROR(file_->Sync());
  db_fsync_seconds.Observe(std::chrono::steady_clock::now() - begin);
  const std::string path = JoinPath(dir_, SnapDbName(index_));
  // An earlier transfer's file is replaced. If the sync of its name has failed, another sync could
  // succeed without making that name durable.
  RETURN_IF_ERROR(env_.Rename(tmp_path_, path));
  file_.reset();
  FAILPOINT(snapDBRenameBeforeDirSync);
  RETURN_IF_ERROR(SyncNames(env_, dir_));
  LOG_INFO("saved database snapshot to disk", {"path", path}, {"bytes", bytes_});
  return absl::OkStatus();
}

std::string SnapDbName(Index index) { return absl::StrFormat("%016x.snap.db", index.value()); }

StatusOr<std::string> FindSnapDb(Env& env, const std::string& dir, Index index) {
  std::string path = JoinPath(dir, SnapDbName(index));
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(path));
  if (exists) return path;
  LOG_WARN("failed to find [SNAPSHOT-INDEX].snap.db", {"snapshot-index", index.value()},
           {"snapshot-file-path", path});
  return absl::NotFoundError("snap: snapshot file doesn't exist");
}

namespace {

// Returns the index in a `.snap.db` name, or nullopt for any other name.
std::optional<Index> IndexOfSnapDb(std::string_view name) {
  uint64_t index = 0;
  std::from_chars(name.begin(), name.end(), index, 16);
  if (name != SnapDbName(Index(index))) return std::nullopt;
  return Index(index);
}

bool IsPrefixAndNumber(std::string_view name, std::string_view prefix) {
  return name.starts_with(prefix) && name.size() > prefix.size() &&
         name.find_first_not_of("0123456789", prefix.size()) == std::string_view::npos;
}

bool IsPartialFileName(std::string_view name) {
  constexpr std::string_view kSnapPartPrefix = "tmp.";
  if (name.starts_with(kSnapPartPrefix)) {
    return IsNumberedName(name.substr(kSnapPartPrefix.size()), ".snap.part");
  }
  return IsPrefixAndNumber(name, kPartialPrefix) || IsPrefixAndNumber(name, kCopyPrefix) ||
         name == "db.tmp.kvorum" || name == "db.tmp.kvorumutl";
}

}  // namespace

Status RemoveSnapDbs(Env& env, const std::string& dir, const std::function<bool(Index)>& unneeded) {
  ASSIGN_OR_RETURN(const auto names, env.List(dir));
  for (const std::string& name : names) {
    const std::optional<Index> index = IndexOfSnapDb(name);
    if (!index || !unneeded(*index)) continue;
    const std::string path = JoinPath(dir, name);
    const Status removed = env.RemoveFile(path);
    if (removed.ok()) LOG_INFO("removed a received snapshot database", {"path", path});
    if (!removed.ok() && !absl::IsNotFound(removed)) {
      LOG_WARN("failed to remove a received snapshot database", {"path", path}, {"error", removed});
    }
  }
  return absl::OkStatus();
}

Status RemovePartialFiles(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(const auto names, env.List(dir));
  for (const std::string& name : names) {
    if (!IsPartialFileName(name)) continue;
    const std::string path = JoinPath(dir, name);
    if (const auto info = env.Stat(path); info.ok() && info->is_directory) continue;
    RETURN_IF_ERROR(env.RemoveFile(path));
  }
  return absl::OkStatus();
}

StatusOr<std::vector<std::string>> PurgeSnapFiles(Env& env, const std::string& dir,
                                                  size_t max_files) {
  return PurgeFiles(env, dir, ".snap", max_files);
}

}  // namespace kvorum::wal::snap
