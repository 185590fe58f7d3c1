// Creates a new WAL. See Wal::Create.

#include <absl/strings/str_format.h>

#include <chrono>
#include <ctime>

#include "base/files/durable_dirs.h"
#include "base/files/missing_space.h"
#include "base/log/log.h"
#include "wal/encoder.h"
#include "wal/file_pipeline.h"
#include "wal/segment.h"
#include "wal/wal.h"

namespace kvorum::wal {
namespace {

// Returns "<dir>.broken.20060102.150405.123456", in local time and without trailing zeros in the
// fraction.
std::string BrokenName(const std::string& dir, WallTime now) {
  using namespace std::chrono;
  const auto micros = duration_cast<microseconds>(now.time_since_epoch()).count();
  const time_t seconds = micros / 1'000'000;
  tm local{};
  localtime_r(&seconds, &local);
  char text[32];
  strftime(text, sizeof(text), "%Y%m%d.%H%M%S", &local);
  std::string fraction = absl::StrFormat(".%06d", micros % 1'000'000);
  while (fraction.back() == '0') fraction.pop_back();
  if (fraction == ".") fraction.clear();
  return absl::StrFormat("%s.broken.%s%s", dir, text, fraction);
}

constexpr SegmentName kFirstSegmentName{.seq = 0, .first_index = Index(0)};

// Removes the directory in which Create() builds a WAL, unless it holds unrelated files.
Status RemoveUnfinishedWal(Env& env, const std::string& tmp_dir) {
  const StatusOr<FileInfo> info = env.Stat(tmp_dir);
  if (absl::IsNotFound(info.status())) return absl::OkStatus();
  RETURN_IF_ERROR(info.status());
  if (info->is_symlink) return absl::FailedPreconditionError(tmp_dir + " is a symbolic link");
  const Status removed = env.RemoveFile(JoinPath(tmp_dir, kFirstSegmentName.ToString()));
  return removed.ok() || absl::IsNotFound(removed) ? env.RemoveDir(tmp_dir) : removed;
}

}  // namespace

StatusOr<std::unique_ptr<Wal>> Wal::Create(Env& env, const std::string& dir_path,
                                           const Metadata& metadata, const Options& options) {
  const std::string dir = WithoutTrailingSlashes(dir_path);
  if (Exists(env, dir)) return absl::AlreadyExistsError("file already exists");

  std::unique_ptr<Wal> wal(new Wal(env, dir, options));
  const std::string tmp_dir = dir + ".tmp";
  const Status cleaned = RemoveUnfinishedWal(env, tmp_dir);
  ASSIGN_OR_RETURN(const bool dir_exists, env.CheckExists(dir));
  if (dir_exists) {
    RETURN_IF_ERROR(wal->CreateInPlace(metadata));
    return wal;
  }

  // Builds the WAL under a temporary name, so that `dir` never holds an incomplete WAL.
  RETURN_IF_ERROR(cleaned);
  RETURN_IF_ERROR(env.CreateDirs(tmp_dir));
  Status status = wal->WriteFirstSegment(JoinPath(tmp_dir, kFirstSegmentName.ToString()), metadata);
  if (status.ok()) status = env.SyncDir(tmp_dir);
  if (status.ok()) status = env.Rename(tmp_dir, dir);
  if (!status.ok()) {
    RemoveUnfinishedWal(env, tmp_dir).IgnoreError();
    return status;
  }
  status = env.SyncDir(ParentDir(dir));
  if (!status.ok()) {
    // The WAL might not survive a crash, so it is renamed to keep a later start from using it.
    LOG_WARN("failed to fsync the parent data directory file", {"parent-dir-path", ParentDir(dir)},
             {"dir-path", dir}, {"error", status});
    env.Rename(dir, BrokenName(dir, options.clock->WallNow())).IgnoreError();
    return status;
  }
  return wal;
}

// The directory cannot be replaced: it may be a mount point or a symbolic link, hold the operator's
// files, or have a read-only parent.
Status Wal::CreateInPlace(const Metadata& metadata) {
  // Without the ".wal" suffix, an unfinished file is not mistaken for a WAL.
  const std::string tmp_path = JoinPath(dir_, "0.tmp");
  pipeline_->RemoveLeftovers();
  Status status = WriteFirstSegment(tmp_path, metadata);
  if (status.ok()) status = env_.Rename(tmp_path, JoinPath(dir_, kFirstSegmentName.ToString()));
  if (!status.ok()) {
    pipeline_->RemoveLeftovers();
    return status;
  }
  RETURN_IF_ERROR(env_.SyncDir(dir_));
  return env_.SyncDir(ParentDir(dir_));
}

Status Wal::WriteFirstSegment(const std::string& path, const Metadata& metadata) {
  ASSIGN_OR_RETURN(auto file, env_.Open(path, OpenMode::kCreateNew));
  RETURN_IF_ERROR(file->TryLock());
  RETURN_IF_ERROR(WithMissingSpace(file->Preallocate(options_.segment_bytes), env_, ParentDir(path),
                                   options_.segment_bytes));
  segments_.push_back({.name = kFirstSegmentName, .file = std::move(file)});
  RETURN_IF_ERROR(writer_.Begin(&tail(), 0));
  metadata_ = EncodeMetadata(metadata);
  encoder_ = std::make_unique<Encoder>(0);
  RETURN_IF_ERROR(AddSegmentHeader());
  RETURN_IF_ERROR(Add(encoder_->SnapshotFrame(WalSnapshot())));
  return SyncTail();
}

bool Exists(Env& env, const std::string& dir) {
  const auto names = env.List(dir);
  if (!names.ok()) return !absl::IsNotFound(names.status());
  for (const std::string& name : *names) {
    if (name.ends_with(".wal")) return true;
  }
  return false;
}

}  // namespace kvorum::wal
