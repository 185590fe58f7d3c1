#include "base/files/unsynced_env.h"

#include <utility>

namespace kvorum {
namespace {

class UnsyncedFile : public File {
 public:
  explicit UnsyncedFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Status SyncData() override { return absl::OkStatus(); }
  Status Sync() override { return absl::OkStatus(); }

  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    return file_->ReadAt(offset, out);
  }
  StatusOr<std::optional<size_t>> TryReadAt(uint64_t offset, std::span<char> out) override {
    return file_->TryReadAt(offset, out);
  }
  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    return file_->WriteAt(offset, bytes);
  }
  Status WriteAt(uint64_t offset, std::span<const std::string_view> chunks) override {
    return file_->WriteAt(offset, chunks);
  }
  StatusOr<uint64_t> Size() override { return file_->Size(); }
  Status Truncate(uint64_t size) override { return file_->Truncate(size); }
  Status Preallocate(uint64_t size) override { return file_->Preallocate(size); }
  Reservation GetReservation() override { return file_->GetReservation(); }
  Status TryLock() override { return file_->TryLock(); }
  Status Unlock() override { return file_->Unlock(); }
  Status Close() override { return file_->Close(); }

 private:
  const std::unique_ptr<File> file_;
};

class UnsyncedEnvironment : public Env {
 public:
  explicit UnsyncedEnvironment(Env& env) : env_(env) {}

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override {
    ASSIGN_OR_RETURN(auto file, env_.Open(path, mode, permissions));
    return std::make_unique<UnsyncedFile>(std::move(file));
  }
  Status SyncDir(const std::string&) override { return absl::OkStatus(); }

  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return env_.List(dir);
  }
  StatusOr<FileInfo> Stat(const std::string& path) override { return env_.Stat(path); }
  Status CreateDir(const std::string& dir, uint32_t permissions) override {
    return env_.CreateDir(dir, permissions);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return env_.Rename(from, to);
  }
  Status Link(const std::string& from, const std::string& to) override {
    return env_.Link(from, to);
  }
  Status RemoveFile(const std::string& path) override { return env_.RemoveFile(path); }
  Status RemoveDir(const std::string& dir) override { return env_.RemoveDir(dir); }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return env_.FreeBytes(path); }
  StatusOr<std::optional<uint64_t>> FreeInodes(const std::string& path) override {
    return env_.FreeInodes(path);
  }

 private:
  Env& env_;
};

}  // namespace

std::unique_ptr<Env> NewUnsyncedEnv(Env& env) { return std::make_unique<UnsyncedEnvironment>(env); }

Env& UnsyncedEnv() {
  static UnsyncedEnvironment* const env = new UnsyncedEnvironment(PosixEnv());
  return *env;
}

}  // namespace kvorum
