#include "features/audit/log_file.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::audit {
namespace {

std::string LinkFields(uint64_t number, uint64_t bytes) {
  return StrCat(",\"", kPreviousFileField, "\":", number, ",\"", kPreviousBytesField, "\":", bytes);
}

}  // namespace

std::string RotatedPath(const std::string& path, uint64_t number) {
  return StrCat(path, ".", absl::Dec(number, absl::kZeroPad6));
}

StatusOr<std::vector<uint64_t>> ListFileNumbers(Env& env, const std::string& path) {
  const std::string base = path.substr(path.rfind('/') + 1);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(ParentDir(path)));
  std::vector<uint64_t> numbers;
  for (const std::string& name : names) {
    uint32_t number = 0;
    if (absl::SimpleAtoi(name.substr(name.rfind('.') + 1), &number) &&
        name == RotatedPath(base, number)) {
      numbers.push_back(number);
    }
  }
  std::ranges::sort(numbers);
  numbers.push_back(numbers.empty() ? 1 : numbers.back() + 1);
  return numbers;
}

Status LogFile::Open() {
  const std::string& path = options_.path;
  // Rotation would rename the link and not its target.
  if (const StatusOr<FileInfo> info = env_.Stat(path); info.ok() && info->is_symlink) {
    return absl::InvalidArgumentError(StrCat(path, " is a symbolic link, not a regular file"));
  }
  RETURN_IF_ERROR(CreateDurableDirs(env_, ParentDir(path)));
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, env_.Open(path, OpenMode::kCreate));
  RETURN_IF_ERROR(file->TryLock());
  RETURN_IF_ERROR(env_.SyncDir(ParentDir(path)));
  ASSIGN_OR_RETURN(const FileInfo opened, env_.Stat(path));
  inode_ = opened.inode;
  size_ = opened.size;
  char last = '\n';
  if (size_ > 0) RETURN_IF_ERROR(file->ReadAt(size_ - 1, std::span(&last, 1)).status());
  if (last != '\n') {
    RETURN_IF_ERROR(file->WriteAt(size_, "\n"));
    ++size_;
  }
  RETURN_IF_ERROR(file->SyncData());  // A killed process may have left unsynced lines.
  file_ = std::move(file);
  return absl::OkStatus();
}

Status LogFile::Close() {
  const Status synced = Sync();
  file_.reset();
  return synced;
}

Status LogFile::Sync() {
  return std::exchange(unsynced_bytes_, 0) == 0 ? absl::OkStatus() : file_->SyncData();
}

Status LogFile::Rotate() {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, ListFileNumbers(env_, options_.path));
  RETURN_IF_ERROR(Close());
  RETURN_IF_ERROR(env_.Rename(options_.path, RotatedPath(options_.path, numbers.back())));
  link_ = LinkFields(numbers.back(), std::exchange(size_, 0));
  for (size_t i = 0; options_.max_files > 0 && numbers.size() - i > options_.max_files; ++i) {
    const Status removed = env_.RemoveFile(RotatedPath(options_.path, numbers[i]));
    if (!removed.ok()) LOG_WARN("failed to remove a rotated audit log", {"error", removed});
  }
  return Open();
}

Status LogFile::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    if (unsynced_bytes_ == kMaxUnsyncedBytes) RETURN_IF_ERROR(Sync());
    const std::string_view chunk = bytes.substr(0, kMaxUnsyncedBytes - unsynced_bytes_);
    RETURN_IF_ERROR(file_->WriteAt(size_, chunk));
    size_ += chunk.size();
    unsynced_bytes_ += chunk.size();
    bytes.remove_prefix(chunk.size());
  }
  return absl::OkStatus();
}

Status LogFile::WriteWithLink(std::string_view lines) {
  if (link_.empty()) {
    ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, ListFileNumbers(env_, options_.path));
    if (numbers.size() == 1) return Write(lines);
    const uint64_t previous = numbers[numbers.size() - 2];
    ASSIGN_OR_RETURN(const FileInfo info, env_.Stat(RotatedPath(options_.path, previous)));
    link_ = LinkFields(previous, info.size);
  }
  const size_t end = lines.find("}\n");
  if (end == std::string_view::npos) return Write(lines);
  RETURN_IF_ERROR(Write(StrCat(lines.substr(0, end), link_, "}\n")));
  return Write(lines.substr(end + 2));
}

StatusOr<bool> LogFile::CheckForLoss() {
  if (file_ == nullptr && size_ == 0) return false;
  const StatusOr<FileInfo> info = env_.Stat(options_.path);
  if (!info.ok() && !absl::IsNotFound(info.status())) return info.status();
  const bool same_file = info.ok() && info->inode == inode_;
  if (same_file && info->size == size_) return false;
  const bool lost = size_ > 0 && (!same_file || info->size < size_);
  const Status closed = Close();
  if (!lost) {
    RETURN_IF_ERROR(closed);
    return false;
  }
  size_ = 0;
  return true;
}

Status LogFile::Append(std::string_view lines) {
  if (file_ == nullptr) RETURN_IF_ERROR(Open());
  if (size_ > 0 && size_ + lines.size() > options_.max_bytes) RETURN_IF_ERROR(Rotate());
  const uint64_t start = size_;
  const Status written = start == 0 ? WriteWithLink(lines) : Write(lines);
  if (!written.ok()) {
    // If the truncation fails too, the next Open terminates the partial line.
    file_->Truncate(start).IgnoreError();
    size_ = start;
    Close().IgnoreError();
  }
  return written;
}

}  // namespace kvorum::audit
