#include "base/files/pinned_env.h"

#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "base/files/durable_dirs.h"
#include "base/strings.h"

namespace kvorum {
namespace {

std::pair<uint64_t, uint64_t> IdentityOf(const struct stat& info) {
  return {info.st_dev, info.st_ino};
}

bool MeansAbsent(int error) { return error == ENOENT || error == ENOTDIR; }

// A restarted process would find its working directory by this path, so FindLoss starts from it.
std::string WorkingDirectoryPath() {
  char path[PATH_MAX];
  struct stat by_path = {};
  struct stat actual = {};
  const bool known = getcwd(path, sizeof(path)) != nullptr && stat(path, &by_path) == 0 &&
                     stat(".", &actual) == 0 && IdentityOf(by_path) == IdentityOf(actual);
  return known ? path : ".";
}

// Returns the path to which `path` leads from `working_dir`, which has no symbolic links. Leading
// ".." components are resolved as text, so that they do not need the working directory to exist.
std::string PathFrom(std::string working_dir, std::string_view path) {
  if (path.starts_with('/')) return std::string(path);
  while (working_dir.starts_with('/') && IsAtOrUnder(path, "..")) {
    working_dir = ParentDir(working_dir);
    path.remove_prefix(std::min(path.size(), sizeof("../") - 1));
  }
  return path.empty() ? working_dir : JoinPath(working_dir, path);
}

// Removes the entries at or under `dir` from a map that is keyed by path, and returns them.
template <typename Map>
Map ExtractTree(Map& all, const std::string& dir) {
  Map tree;
  for (auto it = all.lower_bound(dir); it != all.end() && it->first.starts_with(dir);) {
    const auto current = it++;
    if (IsAtOrUnder(current->first, dir)) tree.insert(all.extract(current));
  }
  return tree;
}

}  // namespace

std::string NormalizePath(std::string_view path) {
  std::string normal = path.starts_with('/') ? "/" : "";
  const std::vector<std::string> names = absl::StrSplit(std::string(path), '/', absl::SkipEmpty());
  for (const std::string& name : names) {
    if (name == ".") continue;
    if (!normal.empty() && normal != "/") normal += '/';
    normal += name;
  }
  return normal.empty() ? "." : normal;
}

bool IsAtOrUnder(std::string_view path, std::string_view dir) {
  if (dir == "/" || dir == ".") return path.starts_with('/') == (dir == "/");
  return path.starts_with(dir) && (path.size() == dir.size() || path[dir.size()] == '/');
}

std::string PinnedEnv::Loss::ToString() const {
  switch (cause) {
    case Cause::kDeleted:
      return StrCat(path, " was deleted");
    case Cause::kMissing:
      return StrCat(path, " no longer exists: it was deleted, moved, unmounted or mounted over");
    case Cause::kReplaced:
      break;
  }
  return StrCat(path, " was replaced by a mount, an unmount, a rename or a changed symbolic link");
}

PinnedEnv::PinnedEnv(std::function<bool(const std::string& dir)> pins)
    : should_pin_(std::move(pins)), working_dir_(WorkingDirectoryPath()) {}

// ---- Resolving paths ----------------------------------------------------------------------------

FileLocation PinnedEnv::Locate(const std::string& path, Target target) {
  if (path.empty()) return {.error = ENOENT};
  const std::string normal = NormalizePath(path);
  if (target == Target::kContent) {
    FileLocation dir = LocateDirectory(normal);
    if (!MeansAbsent(dir.error)) return dir;
  }
  FileLocation entry = LocateEntry(normal);
  if (path.ends_with('/')) entry.name += '/';  // The kernel then requires a directory.
  return entry;
}

std::optional<FileLocation> PinnedEnv::FindPin(const std::string& dir) {
  absl::MutexLock lock(&mutex_);
  const auto pin = pins_.find(dir);
  return pin == pins_.end() ? std::nullopt : std::optional(pin->second);
}

FileLocation PinnedEnv::LocateEntry(const std::string& path) {
  if (path == "/" || path == ".") return {.name = path};
  const FileLocation parent = LocateDirectory(ParentDir(path));
  const std::string name = path.substr(path.rfind('/') + 1);
  return {.dir = parent.dir,
          .name = parent.name == "." ? name : JoinPath(parent.name, name),
          .error = parent.error};
}

FileLocation PinnedEnv::LocateDirectory(const std::string& dir) {
  if (std::optional<FileLocation> pin = FindPin(dir)) return *std::move(pin);
  FileLocation entry = LocateEntry(dir);
  if (entry.error != 0 || !should_pin_(dir)) return entry;
  // O_PATH needs no permission to read the directory, which ancestors may not grant.
  const int fd = openat(entry.fd(), entry.name.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return {.error = errno};
  FileLocation pin{.dir = std::make_shared<OwnedFd>(fd), .name = "."};
  struct stat info = {};
  if (fstatat(entry.fd(), entry.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0) {
    return {.error = errno};
  }
  pin.is_symlink = S_ISLNK(info.st_mode);
  absl::MutexLock lock(&mutex_);
  return pins_.try_emplace(dir, pin).first->second;  // Another thread may have been first.
}

// ---- Operations that change what is held --------------------------------------------------------

StatusOr<std::unique_ptr<File>> PinnedEnv::Open(const std::string& path, OpenMode mode,
                                                uint32_t permissions) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, PosixEnvironment::Open(path, mode, permissions));
  auto& local = static_cast<LocalFile&>(*file);
  struct stat info = {};
  if (fstat(local.descriptor(), &info) != 0) return file;
  const OpenFile opened{
      .lifetime = local.lifetime(),
      .identity = IdentityOf(info),
      .held = mode == OpenMode::kRead ? Held::kReadOnlyFile : Held::kWritableFile};
  absl::MutexLock lock(&mutex_);
  std::erase_if(files_, [](const auto& entry) { return entry.second.lifetime.expired(); });
  files_.emplace(NormalizePath(path), opened);
  return file;
}

Status PinnedEnv::CreateDir(const std::string& dir, uint32_t permissions) {
  const std::string normal = NormalizePath(dir);
  if (FindPin(normal)) return absl::AlreadyExistsError(StrCat("mkdir ", dir, ": File exists"));
  RETURN_IF_ERROR(PosixEnvironment::CreateDir(dir, permissions));
  LocateDirectory(normal);  // If this fails, the first use pins the directory.
  return absl::OkStatus();
}

Status PinnedEnv::Rename(const std::string& from, const std::string& to) {
  const std::string source = NormalizePath(from);
  const std::string target = NormalizePath(to);
  RETURN_IF_ERROR(CheckEntryIsPinned(source));
  return Change(source, target, [&] { return PosixEnvironment::Rename(from, to); });
}

Status PinnedEnv::RemoveFile(const std::string& path) {
  return Change("", NormalizePath(path), [&] { return PosixEnvironment::RemoveFile(path); });
}

Status PinnedEnv::RemoveDir(const std::string& dir) {
  return Change("", NormalizePath(dir), [&] { return PosixEnvironment::RemoveDir(dir); });
}

Status PinnedEnv::CheckEntryIsPinned(const std::string& path) {
  const std::optional<FileLocation> pin = FindPin(path);
  if (!pin) return absl::OkStatus();
  const FileLocation entry = LocateEntry(path);
  struct stat held = {};
  struct stat found = {};
  // The operation itself reports a name that cannot be resolved.
  if (entry.error != 0 || fstatat(entry.fd(), entry.name.c_str(), &found, 0) != 0) {
    return absl::OkStatus();
  }
  if (fstat(pin->fd(), &held) == 0 && IdentityOf(held) == IdentityOf(found)) {
    return absl::OkStatus();
  }
  return absl::InternalError(Loss{.path = path, .cause = Loss::Cause::kReplaced}.ToString());
}

Status PinnedEnv::Change(const std::string& from, const std::string& to,
                         const std::function<Status()>& change) {
  RETURN_IF_ERROR(CheckEntryIsPinned(to));
  {
    absl::MutexLock lock(&mutex_);
    changing_.insert({from, to});
  }
  Status status = change();
  Pins dropped;  // Closing a descriptor may block, so it happens outside the mutex.
  if (status.ok() && from != to) {
    absl::MutexLock lock(&mutex_);
    dropped = ExtractTree(pins_, to);
    ExtractTree(files_, to);
    if (!from.empty()) Move(from, to, &dropped);
  }
  if (status.ok() && !from.empty()) RefreshIdentity(to);
  absl::MutexLock lock(&mutex_);
  changing_.erase(changing_.find(from));
  changing_.erase(changing_.find(to));
  return status;
}

void PinnedEnv::Move(const std::string& from, const std::string& to, Pins* dropped) {
  const auto renamed = [&](const std::string& path) { return to + path.substr(from.size()); };
  for (auto& [path, pin] : ExtractTree(pins_, from)) {
    if (should_pin_(renamed(path))) {
      pins_.emplace(renamed(path), std::move(pin));
    } else {
      dropped->emplace(path, std::move(pin));
    }
  }
  for (auto& [path, file] : ExtractTree(files_, from)) {
    files_.emplace(renamed(path), std::move(file));
  }
}

// Some FUSE file systems derive a file's inode number from its name.
void PinnedEnv::RefreshIdentity(const std::string& path) {
  const FileLocation entry = LocateEntry(path);
  struct stat info = {};
  if (entry.error != 0 || fstatat(entry.fd(), entry.name.c_str(), &info, 0) != 0) return;
  absl::MutexLock lock(&mutex_);
  for (auto [it, end] = files_.equal_range(path); it != end; ++it) {
    it->second.identity = IdentityOf(info);
  }
}

// ---- Detecting a loss ---------------------------------------------------------------------------

std::optional<PinnedEnv::Loss> PinnedEnv::FindLoss(const Filter& filter) {
  Pins pins;
  OpenFiles files;
  {
    absl::MutexLock lock(&mutex_);
    pins = pins_;
    files = files_;
  }
  for (const auto& [path, pin] : pins) {
    if (!filter(path, Held::kDirectory)) continue;
    if (std::optional<Loss> loss = CheckDirectory(path, pin)) return loss;
  }
  for (const auto& [path, file] : files) {
    if (file.lifetime.expired() || !filter(path, file.held)) continue;
    if (std::optional<Loss> loss = CheckFile(path, file)) return loss;
  }
  return std::nullopt;
}

bool PinnedEnv::HasOpenFile(const Filter& filter) {
  absl::MutexLock lock(&mutex_);
  return std::ranges::any_of(files_, [&](const auto& entry) {
    return !entry.second.lifetime.expired() && filter(entry.first, entry.second.held);
  });
}

bool PinnedEnv::IsChanging(const std::string& path) const {
  return std::ranges::any_of(changing_, [&](const std::string& changed) {
    return !changed.empty() && IsAtOrUnder(path, changed);
  });
}

std::optional<PinnedEnv::Loss::Cause> PinnedEnv::CompareWithPath(const std::string& path,
                                                                 Identity held) const {
  const std::string full = PathFrom(working_dir_, path);
  struct stat found = {};
  if (stat(full.c_str(), &found) != 0) {
    return MeansAbsent(errno) ? std::optional(Loss::Cause::kMissing) : std::nullopt;
  }
  return IdentityOf(found) == held ? std::nullopt : std::optional(Loss::Cause::kReplaced);
}

// The open descriptor keeps the inode allocated, so no other directory can have its number.
std::optional<PinnedEnv::Loss> PinnedEnv::CheckDirectory(const std::string& path,
                                                         const FileLocation& pin) {
  struct stat held = {};
  if (fstat(pin.fd(), &held) != 0) return std::nullopt;
  const std::optional<Loss::Cause> cause = CompareWithPath(path, IdentityOf(held));
  if (!cause) return std::nullopt;
  const bool deleted = fstat(pin.fd(), &held) == 0 && held.st_nlink == 0;
  // This Env may have renamed or removed the directory during the check.
  absl::MutexLock lock(&mutex_);
  const auto current = pins_.find(path);
  if (IsChanging(path) || current == pins_.end() || current->second.dir != pin.dir) {
    return std::nullopt;
  }
  return Loss{.path = path, .cause = deleted ? Loss::Cause::kDeleted : *cause};
}

std::optional<PinnedEnv::Loss> PinnedEnv::CheckFile(const std::string& path, const OpenFile& file) {
  const std::optional<Loss::Cause> cause = CompareWithPath(path, file.identity);
  if (!cause) return std::nullopt;
  // This Env may have closed, renamed or removed the file during the check.
  absl::MutexLock lock(&mutex_);
  if (IsChanging(path) || file.lifetime.expired()) return std::nullopt;
  for (auto [it, end] = files_.equal_range(path); it != end; ++it) {
    const OpenFile& current = it->second;
    if (current.identity == file.identity && current.lifetime.lock() == file.lifetime.lock()) {
      return Loss{.path = path, .cause = *cause};
    }
  }
  return std::nullopt;
}

}  // namespace kvorum
