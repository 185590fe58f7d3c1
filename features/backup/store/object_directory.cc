#include "features/backup/store/object_directory.h"

#include <absl/strings/escaping.h>
#include <sys/statvfs.h>

#include <algorithm>

#include "base/go/human_bytes.h"
#include "base/random.h"
#include "base/strings.h"
#include "features/backup/store/object_name.h"

namespace kvorum::backup {
namespace {

// Bounds the dirty pages of an upload, whose writeback would delay the WAL's syncs.
constexpr uint64_t kUploadSyncBytes = 4 << 20;
constexpr uint64_t kMaxDefaultReserveBytes = 1 << 30;
// A rename is repeated if another process removes the empty directory that it needs.
constexpr int kRenameAttempts = 100;

// Returns the directories between `root` and the object `name`, from the outermost.
std::vector<std::string> DirectoriesOf(const std::string& root, std::string_view name) {
  std::vector<std::string> directories;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] == '/') directories.push_back(JoinPath(root, name.substr(0, i)));
  }
  return directories;
}

uint64_t DefaultReserveBytes(const std::string& root) {
  struct statvfs info;
  if (statvfs(root.c_str(), &info) != 0) return 0;
  return std::min(kMaxDefaultReserveBytes, uint64_t{info.f_blocks} / 10 * info.f_frsize);
}

}  // namespace

ObjectDirectory::Upload::~Upload() {
  file_.reset();
  if (!path_.empty()) directory_->env_.RemoveFile(path_).IgnoreError();
}

Status ObjectDirectory::Upload::Create() {
  Env& env = directory_->env_;
  const std::string uploads = JoinPath(directory_->root_, kUploadsDirectory);
  const std::string path = JoinPath(uploads, absl::BytesToHexString(SecretBytes(16)));
  StatusOr<std::unique_ptr<File>> file = env.Open(path, OpenMode::kCreateNew);
  if (absl::IsNotFound(file.status())) {
    const Status created = env.CreateDir(uploads);
    if (!absl::IsAlreadyExists(created)) RETURN_IF_ERROR(created);
    file = env.Open(path, OpenMode::kCreateNew);
  }
  ASSIGN_OR_RETURN(file_, std::move(file));
  path_ = path;
  return absl::OkStatus();
}

Status ObjectDirectory::Upload::Append(std::string_view bytes) {
  RETURN_IF_ERROR(directory_->RootErrorOr(directory_->CheckSpace(bytes.size())));
  if (file_ == nullptr) RETURN_IF_ERROR(directory_->RootErrorOr(Create()));
  RETURN_IF_ERROR(file_->WriteAt(size_, bytes));
  size_ += bytes.size();
  if (size_ - synced_ < kUploadSyncBytes) return absl::OkStatus();
  synced_ = size_;
  return file_->SyncData();
}

Status ObjectDirectory::Upload::Commit(const std::string& name) {
  RETURN_IF_ERROR(file_->Sync());
  RETURN_IF_ERROR(file_->Close());
  RETURN_IF_ERROR(directory_->RootErrorOr(directory_->Publish(path_, name)));
  path_.clear();
  return absl::OkStatus();
}

Status ObjectDirectory::Publish(const std::string& path, const std::string& name) {
  std::vector<std::string> directories = DirectoriesOf(root_, name);
  Status renamed = env_.Rename(path, JoinPath(root_, name));
  const bool directory_existed = renamed.ok();
  for (int i = 0; i < kRenameAttempts && absl::IsNotFound(renamed); ++i) {
    RETURN_IF_ERROR(env_.Stat(path).status());
    for (const std::string& directory : directories) {
      const Status created = env_.CreateDir(directory);
      if (!absl::IsAlreadyExists(created) && !absl::IsNotFound(created)) RETURN_IF_ERROR(created);
    }
    renamed = env_.Rename(path, JoinPath(root_, name));
  }
  RETURN_IF_ERROR(renamed);

  directories.insert(directories.begin(), root_);
  const std::string parent = directories.back();
  {
    absl::MutexLock lock(&mutex_);
    if (directory_existed && parent == durable_directory_) directories = {parent};
  }
  // An existing ancestor needs a sync too, because its creator may have died before syncing it.
  for (const std::string& directory : directories) RETURN_IF_ERROR(env_.SyncDir(directory));
  absl::MutexLock lock(&mutex_);
  durable_directory_ = parent;
  return absl::OkStatus();
}

StatusOr<std::unique_ptr<File>> ObjectDirectory::Open(const std::string& name) {
  StatusOr<std::unique_ptr<File>> file = env_.Open(JoinPath(root_, name), OpenMode::kRead);
  RETURN_IF_ERROR(RootErrorOr(file.status()));
  return file;
}

StatusOr<std::vector<ListedObject>> ObjectDirectory::List(const std::string& directory,
                                                          const std::string& after) {
  const std::string path = directory.empty() ? root_ : JoinPath(root_, directory);
  StatusOr<std::vector<std::string>> names = env_.List(path);
  const Status status = RootErrorOr(names.status());
  std::vector<ListedObject> listed;
  if (absl::IsNotFound(status)) return listed;
  RETURN_IF_ERROR(status);
  for (std::string& name : *names) {
    if (name <= after || !IsNameComponent(name)) continue;
    const StatusOr<FileInfo> info = env_.Stat(JoinPath(path, name));
    if (absl::IsNotFound(info.status())) continue;  // The object was deleted concurrently.
    RETURN_IF_ERROR(info.status());
    listed.push_back({std::move(name), info->is_directory, info->is_directory ? 0 : info->size});
  }
  return listed;
}

Status ObjectDirectory::Delete(const std::string& name) {
  const Status removed = RootErrorOr(env_.RemoveFile(JoinPath(root_, name)));
  if (!absl::IsNotFound(removed)) RETURN_IF_ERROR(removed);
  // rmdir fails atomically if a directory has an entry, and Publish recreates a missing directory.
  std::vector<std::string> directories = DirectoriesOf(root_, name);
  while (!directories.empty() && env_.RemoveDir(directories.back()).ok()) directories.pop_back();
  return absl::OkStatus();
}

Status ObjectDirectory::DeleteAbandonedUploads(WallTime before) {
  const std::string uploads = JoinPath(root_, kUploadsDirectory);
  const StatusOr<std::vector<std::string>> names = env_.List(uploads);
  Status status = RootErrorOr(names.status());
  if (!status.ok()) return absl::IsNotFound(status) ? absl::OkStatus() : status;
  for (const std::string& name : *names) {
    const std::string path = JoinPath(uploads, name);
    const StatusOr<FileInfo> info = env_.Stat(path);
    if (info.ok() && (info->is_directory || info->modified >= before)) continue;
    const Status removed = info.ok() ? env_.RemoveFile(path) : info.status();
    if (!absl::IsNotFound(removed)) status.Update(removed);
  }
  return status;
}

Status ObjectDirectory::CheckRoot() {
  const StatusOr<FileInfo> info = env_.Stat(root_);
  if (absl::IsNotFound(info.status())) {
    return absl::FailedPreconditionError(
        StrCat("the backup directory ", root_,
               " does not exist; check the URL, mount its volume, or create it for a new backup"));
  }
  if (info.ok() && !info->is_directory) {
    return absl::FailedPreconditionError(StrCat(root_, " is not a directory"));
  }
  return info.status();
}

Status ObjectDirectory::RootErrorOr(const Status& status) {
  if (!status.ok()) RETURN_IF_ERROR(CheckRoot());
  return status;
}

Status ObjectDirectory::CheckSpace(uint64_t bytes) {
  ASSIGN_OR_RETURN(const uint64_t free_bytes, env_.FreeBytes(root_));
  const uint64_t reserve = reserve_bytes_ ? *reserve_bytes_ : DefaultReserveBytes(root_);
  if (free_bytes >= reserve + bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      StrCat("the file system of ", root_, " has only ", HumanBytes(free_bytes),
             " free, and the backup leaves ", HumanBytes(reserve), " unused"));
}

}  // namespace kvorum::backup
