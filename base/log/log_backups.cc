#include "base/log/log_backups.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <set>
#include <vector>

#include "base/files/durable_dirs.h"
#include "base/files/env.h"
#include "base/go/go_errno.h"
#include "base/strings.h"

namespace kvorum::log {
namespace {

constexpr char kBackupTime[] = "%Y-%m-%dT%H-%M-%E3S";
constexpr std::string_view kCompressed = ".gz";

struct BackupFile {
  absl::Time time;
  std::string path;
  bool compressed = false;
};

absl::TimeZone ZoneOf(bool local_time) {
  return local_time ? absl::LocalTimeZone() : absl::UTCTimeZone();
}

// The parts of a backup's name before and after its timestamp.
struct NameParts {
  explicit NameParts(const std::filesystem::path& path)
      : before(path.stem().string() + "-"), after(path.extension().string()) {}

  std::string before;
  std::string after;
};

bool HasBackupTimeShape(std::string_view text) {
  constexpr std::string_view kShape = "0000-00-00T00-00-00.000";
  return std::ranges::equal(text, kShape, [](char c, char shape) {
    return shape == '0' ? absl::ascii_isdigit(static_cast<unsigned char>(c)) : c == shape;
  });
}

// Returns nullopt if `name` is not a backup of this log.
std::optional<BackupFile> ParseBackup(std::string_view name, const NameParts& parts,
                                      absl::TimeZone zone) {
  BackupFile file;
  file.compressed = name.ends_with(kCompressed);
  if (file.compressed) name.remove_suffix(kCompressed.size());
  if (!name.starts_with(parts.before) || !name.ends_with(parts.after)) return std::nullopt;
  name.remove_prefix(parts.before.size());
  if (name.size() < parts.after.size()) return std::nullopt;
  name.remove_suffix(parts.after.size());
  // ParseTime also accepts forms that BackupPath never produces, such as "infinite-past".
  if (!HasBackupTimeShape(name)) return std::nullopt;
  std::string error;
  if (!absl::ParseTime(kBackupTime, ToAbsl(name), zone, &file.time, &error)) return std::nullopt;
  return file;
}

// Returns the backups of `path`, newest first.
StatusOr<std::vector<BackupFile>> FindBackups(const std::filesystem::path& path, bool local_time) {
  const std::string folder = path.has_parent_path() ? path.parent_path().string() : ".";
  ASSIGN_OR_RETURN(const std::vector<std::string> names, PosixEnv().List(folder));
  const NameParts parts(path);
  std::vector<BackupFile> files;
  for (const std::string& name : names) {
    std::optional<BackupFile> file = ParseBackup(name, parts, ZoneOf(local_time));
    if (!file) continue;
    file->path = JoinPath(folder, name);
    const StatusOr<FileInfo> info = PosixEnv().Stat(file->path);
    if (info.ok() && !info->is_symlink && !info->is_directory) files.push_back(*std::move(file));
  }
  std::stable_sort(files.begin(), files.end(),
                   [](const BackupFile& a, const BackupFile& b) { return a.time > b.time; });
  return files;
}

Status CopyCompressed(int from, gzFile to) {
  std::vector<char> chunk(size_t{64} << 10);
  for (;;) {
    const ssize_t n = read(from, chunk.data(), chunk.size());
    if (n == 0) return absl::OkStatus();
    if (n < 0 || gzwrite(to, chunk.data(), static_cast<unsigned>(n)) != n) {
      return absl::InternalError(GoErrno(errno));
    }
  }
}

// Replaces the file with a compressed copy. If the process is killed meanwhile, both files remain
// and the next process compresses the file again.
Status Compress(const std::string& path) {
  const std::string target = StrCat(path, kCompressed);
  const int from = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (from < 0) return absl::InternalError(StrCat("open ", path, ": ", GoErrno(errno)));
  const absl::Cleanup close_from = [from] { close(from); };
  struct stat info = {};
  fstat(from, &info);
  unlink(target.c_str());  // Replaces a link with this name instead of writing through it.
  const int to = open(target.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, info.st_mode & 0777);
  if (to < 0) return absl::InternalError(StrCat("open ", target, ": ", GoErrno(errno)));
  const gzFile out = gzdopen(to, "wb");
  if (out == nullptr) {
    close(to);
    return absl::ResourceExhaustedError(StrCat("not enough memory to compress ", path));
  }
  Status status = CopyCompressed(from, out);
  if (status.ok() && (gzflush(out, Z_FINISH) != Z_OK || fsync(to) != 0)) {
    status = absl::InternalError(GoErrno(errno));
  }
  if (gzclose(out) != Z_OK && status.ok()) status = absl::InternalError(GoErrno(errno));
  if (!status.ok()) {
    unlink(target.c_str());
    return WithContext(status, StrCat("compress ", path));
  }
  // The original is removed only when the compressed file is durable.
  RETURN_IF_ERROR(PosixEnv().SyncDir(ParentDir(target)));
  return PosixEnv().RemoveFile(path);
}

}  // namespace

std::string BackupPath(const std::string& path, WallTime time, bool local_time) {
  const std::filesystem::path whole(path);
  const NameParts parts(whole);
  const std::string text =
      absl::FormatTime(kBackupTime, absl::FromChrono(time), ZoneOf(local_time));
  return (whole.parent_path() / StrCat(parts.before, text, parts.after)).string();
}

Status PruneBackups(const std::string& path, const Rotation& rotation, WallTime now) {
  if (rotation.backups_max == 0 && rotation.age_days_max == 0 && !rotation.compress) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<BackupFile> files, FindBackups(path, rotation.local_time));
  const absl::Time oldest = absl::FromChrono(now) - absl::Hours(24) * rotation.age_days_max;
  const auto limit = static_cast<size_t>(rotation.backups_max);
  Status first = absl::OkStatus();
  std::set<absl::Time> kept;  // A file and its compressed form count once.
  for (const BackupFile& file : files) {
    const bool too_old = rotation.age_days_max > 0 && file.time < oldest;
    const bool too_many = limit > 0 && kept.size() == limit && !kept.contains(file.time);
    if (too_old || too_many) {
      first.Update(PosixEnv().RemoveFile(file.path));
      continue;
    }
    kept.insert(file.time);
    if (rotation.compress && !file.compressed) first.Update(Compress(file.path));
  }
  return first;
}

}  // namespace kvorum::log
