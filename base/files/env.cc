#include "base/files/env.h"

#include "base/strings.h"

namespace kvorum {
namespace {

// Returns the parent of `path`, or "" if that is the root or the working directory.
std::string ParentOf(std::string_view path) {
  while (path.size() > 1 && path.back() == '/') path.remove_suffix(1);
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos || slash == 0) return "";
  return std::string(path.substr(0, slash));
}

}  // namespace

bool Env::Exists(const std::string& path) { return Stat(path).ok(); }

StatusOr<bool> Env::CheckExists(const std::string& path) {
  const Status status = Stat(path).status();
  if (absl::IsNotFound(status)) return false;
  RETURN_IF_ERROR(status);
  return true;
}

Status Env::CreateDirs(const std::string& dir, uint32_t permissions) {
  if (const auto info = Stat(dir); info.ok()) {
    if (info->is_directory) return absl::OkStatus();
    return absl::AlreadyExistsError(StrCat("mkdir ", dir, ": Not a directory"));
  }
  if (const std::string parent = ParentOf(dir); !parent.empty()) {
    RETURN_IF_ERROR(CreateDirs(parent, permissions));
  }
  Status created = CreateDir(dir, permissions);
  // The directory may have been created concurrently.
  if (absl::IsAlreadyExists(created)) {
    const auto info = Stat(dir);
    if (info.ok() && info->is_directory) return absl::OkStatus();
  }
  return created;
}

Status Env::RemoveAll(const std::string& path) {
  // With a trailing slash, the kernel would resolve a symbolic link.
  if (path.size() > 1 && path.back() == '/') return RemoveAll(path.substr(0, path.size() - 1));
  const auto info = Stat(path);
  if (!info.ok()) {
    // Stat also fails for a dangling or looping link, which can be removed.
    const bool removed = RemoveFile(path).ok();
    return removed || absl::IsNotFound(info.status()) ? absl::OkStatus() : info.status();
  }
  if (info->is_symlink || !info->is_directory) return RemoveFile(path);
  ASSIGN_OR_RETURN(const auto names, List(path));
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveAll(JoinPath(path, name)));
  return RemoveDir(path);
}

StatusOr<std::string> Env::ReadFile(const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, std::span<char>(bytes.data(), bytes.size())));
  bytes.resize(read);
  return bytes;
}

Status Env::WriteFile(const std::string& path, std::string_view bytes, uint32_t permissions) {
  ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kTruncate, permissions));
  RETURN_IF_ERROR(file->WriteAt(0, bytes));
  RETURN_IF_ERROR(file->Sync());
  return file->Close();
}

std::string JoinPath(std::string_view dir, std::string_view name) {
  while (!dir.empty() && dir.back() == '/') dir.remove_suffix(1);
  while (!name.empty() && name.front() == '/') name.remove_prefix(1);
  return StrCat(dir, "/", name);
}

}  // namespace kvorum
