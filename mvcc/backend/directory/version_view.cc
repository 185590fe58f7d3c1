#include "mvcc/backend/directory/version_view.h"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "base/files/read_only_file.h"

namespace kvorum::mvcc {

namespace {

Status ViewIsReadOnly() { return absl::InternalError("an earlier version is read-only"); }

class VersionViewFile final : public ReadOnlyFile {
 public:
  explicit VersionViewFile(std::string_view bytes) : bytes_(bytes) {}

  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    return bytes_.copy(out.data(), out.size(), std::min<uint64_t>(offset, bytes_.size()));
  }
  StatusOr<uint64_t> Size() override { return bytes_.size(); }

 private:
  const std::string_view bytes_;
};

class VersionView final : public Env {
 public:
  VersionView(Env& env, const std::string& dir, const StoreVersion& version)
      : env_(env),
        replaced_{{JoinPath(dir, "CURRENT"), version.manifest_name + "\n"},
                  {JoinPath(dir, version.manifest_name), version.manifest}} {}

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override {
    if (mode != OpenMode::kRead) return ViewIsReadOnly();
    const auto file = replaced_.find(path);
    if (file == replaced_.end()) return env_.Open(path, mode, permissions);
    return std::make_unique<VersionViewFile>(file->second);
  }
  StatusOr<FileInfo> Stat(const std::string& path) override {
    const auto file = replaced_.find(path);
    if (file == replaced_.end()) return env_.Stat(path);
    FileInfo info;
    info.size = file->second.size();
    return info;
  }
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return env_.List(dir);
  }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return env_.FreeBytes(path); }

  Status CreateDir(const std::string&, uint32_t) override { return ViewIsReadOnly(); }
  Status Rename(const std::string&, const std::string&) override { return ViewIsReadOnly(); }
  Status Link(const std::string&, const std::string&) override { return ViewIsReadOnly(); }
  Status RemoveFile(const std::string&) override { return ViewIsReadOnly(); }
  Status RemoveDir(const std::string&) override { return ViewIsReadOnly(); }
  Status SyncDir(const std::string&) override { return ViewIsReadOnly(); }

 private:
  Env& env_;
  const std::map<std::string, std::string> replaced_;  // The contents, by path.
};

}  // namespace

std::unique_ptr<Env> NewVersionView(Env& env, const std::string& dir, const StoreVersion& version) {
  return std::make_unique<VersionView>(env, dir, version);
}

}  // namespace kvorum::mvcc
