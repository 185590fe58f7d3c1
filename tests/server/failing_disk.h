#pragma once
// FailingDisk wraps a FaultEnv, records the calls that modify it, and fails chosen ones.
//
// A call is identified by its kind, its path without numbers, and its occurrence, such as the
// second "sync member/store-N/MANIFEST-N". Unlike a position among all calls, that does not depend
// on how RocksDB's threads are scheduled. Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/strings/ascii.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "tests/testing/fault_env.h"

namespace kvorum::server {

struct DiskCall {
  std::string name;
  int nth = 1;
};

struct DiskFault {
  DiskCall call;
  bool no_space = false;      // ENOSPC instead of EIO.
  bool takes_effect = false;  // The call is carried out, and still reports the error.
  // Later calls in a backend directory fail too, except for deletions and truncations. Otherwise
  // only this call fails.
  bool lasts = false;
};

class FailingDisk : public Env {
 public:
  explicit FailingDisk(FaultEnv* disk) : disk_(*disk) {}

  // Starts to count calls. `earlier` is injected first, and the count then begins after it.
  void Arm(std::optional<DiskFault> fault, std::optional<DiskFault> earlier) {
    absl::MutexLock lock(&mutex_);
    armed_ = true;
    fault_ = std::move(fault);
    earlier_ = std::move(earlier);
  }
  // Ends all faults, and returns the calls that were counted.
  std::vector<DiskCall> Disarm() {
    absl::MutexLock lock(&mutex_);
    armed_ = false;
    return calls_;
  }
  bool injected() const { return injected_.load(); }

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override {
    std::unique_ptr<File> file;
    const auto open = [&]() -> Status {
      ASSIGN_OR_RETURN(file, disk_.Open(path, mode, permissions));
      return absl::OkStatus();
    };
    const bool creates = mode != OpenMode::kRead && mode != OpenMode::kReadWrite;
    RETURN_IF_ERROR(creates ? Call("create", path, open) : open());
    return std::make_unique<FailingFile>(this, path, std::move(file));
  }
  Status CreateDir(const std::string& dir, uint32_t permissions) override {
    return Call("mkdir", dir, [&] { return disk_.CreateDir(dir, permissions); });
  }
  Status Rename(const std::string& from, const std::string& to) override {
    return Call("rename", to, [&] { return disk_.Rename(from, to); });
  }
  Status Link(const std::string& from, const std::string& to) override {
    return Call("link", to, [&] { return disk_.Link(from, to); });
  }
  Status RemoveFile(const std::string& path) override {
    return Call("delete", path, [&] { return disk_.RemoveFile(path); });
  }
  Status RemoveDir(const std::string& dir) override {
    return Call("delete", dir, [&] { return disk_.RemoveDir(dir); });
  }
  // A failed sync drops the changes permanently, unless the fault lasts. They then stay unsynced.
  Status SyncDir(const std::string& dir) override {
    const auto sync = [&] { return disk_.SyncDir(dir); };
    return Call("sync", dir, sync, [&](const DiskFault& fault) {
      if (!fault.lasts) DropChanges(FaultEnv::Op::kSyncDir, dir, sync);
    });
  }
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return disk_.List(dir);
  }
  StatusOr<FileInfo> Stat(const std::string& path) override { return disk_.Stat(path); }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return disk_.FreeBytes(path); }

 private:
  using Operation = std::function<Status()>;

  class FailingFile : public File {
   public:
    FailingFile(FailingDisk* disk, std::string path, std::unique_ptr<File> file)
        : owner_(*disk), path_(std::move(path)), file_(std::move(file)) {}

    Status WriteAt(uint64_t offset, std::string_view bytes) override {
      const auto write_half = [&](const DiskFault&) {
        const size_t unit = bytes.size() % kBlockBytes == 0 ? kBlockBytes : 1;  // For direct I/O.
        file_->WriteAt(offset, bytes.substr(0, bytes.size() / 2 / unit * unit)).IgnoreError();
      };
      return owner_.Call("write", path_, [&] { return file_->WriteAt(offset, bytes); }, write_half);
    }
    Status WriteAt(uint64_t offset, std::span<const std::string_view> chunks) override {
      return owner_.Call("write", path_, [&] { return file_->WriteAt(offset, chunks); });
    }
    Status Truncate(uint64_t size) override {
      return owner_.Call("truncate", path_, [&] { return file_->Truncate(size); });
    }
    Status Preallocate(uint64_t size) override {
      return owner_.Call("allocate", path_, [&] { return file_->Preallocate(size); });
    }
    // A failed sync drops the writes permanently, although they stay readable.
    Status Sync() override {
      const auto sync = [&] { return file_->Sync(); };
      return owner_.Call("sync", path_, sync, [&](const DiskFault&) {
        owner_.DropChanges(FaultEnv::Op::kSync, path_, sync);
      });
    }
    Status SyncData() override { return Sync(); }
    StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
      return file_->ReadAt(offset, out);
    }
    StatusOr<uint64_t> Size() override { return file_->Size(); }
    bool ReservedBlocksSyncSlowly() override { return file_->ReservedBlocksSyncSlowly(); }
    bool BypassCache() override { return file_->BypassCache(); }
    Status TryLock() override { return file_->TryLock(); }
    Status Unlock() override { return file_->Unlock(); }
    Status Close() override { return file_->Close(); }

   private:
    FailingDisk& owner_;
    const std::string path_;
    const std::unique_ptr<File> file_;
  };

  // Drops the first directory of `path`, and replaces each decimal or hexadecimal number with "N".
  static std::string WithoutNumbers(std::string_view path) {
    path.remove_prefix(path.find('/', 1) + 1);
    std::string result;
    while (!path.empty()) {
      const bool is_number = absl::ascii_isdigit(path.front());
      result += is_number ? 'N' : path.front();
      const size_t end = is_number ? path.find_first_not_of("0123456789abcdef") : 1;
      path.remove_prefix(std::min(end, path.size()));
    }
    return result;
  }

  // Counts a call, and returns its fault if it has one.
  std::optional<DiskFault> FaultOf(std::string_view kind, const std::string& path) {
    absl::MutexLock lock(&mutex_);
    if (!armed_) return std::nullopt;
    const std::string name = StrCat(kind, " ", WithoutNumbers(path));
    const int nth = ++counts_[name];
    const auto is_this_call = [&](const DiskFault& fault) {
      return fault.call.name == name && fault.call.nth == nth;
    };
    if (earlier_) {
      if (!is_this_call(*earlier_)) return std::nullopt;
      counts_.clear();
      return std::exchange(earlier_, std::nullopt);
    }
    calls_.push_back({.name = name, .nth = nth});
    if (!fault_) return std::nullopt;
    if (is_this_call(*fault_)) {
      injected_ = true;
      return fault_;
    }
    const bool frees_space = kind == "delete" || kind == "truncate";
    if (!injected_ || !fault_->lasts || frees_space || path.find("/store-") == path.npos) {
      return std::nullopt;
    }
    return DiskFault{.no_space = fault_->no_space, .lasts = true};
  }

  // Runs `operation`, or `instead` if the call fails without taking effect.
  Status Call(std::string_view kind, const std::string& path, const Operation& operation,
              const std::function<void(const DiskFault&)>& instead = {}) {
    const std::optional<DiskFault> fault = FaultOf(kind, path);
    if (!fault) return operation();
    if (fault->takes_effect) {
      operation().IgnoreError();
    } else if (instead) {
      instead(*fault);
    }
    return fault->no_space
               ? absl::ResourceExhaustedError(StrCat(kind, " ", path, ": No space left on device"))
               : absl::InternalError(StrCat(kind, " ", path, ": Input/output error"));
  }

  void DropChanges(FaultEnv::Op op, const std::string& path, const Operation& sync) {
    disk_.Inject({.op = op, .path_part = path});
    sync().IgnoreError();
  }

  FaultEnv& disk_;
  std::atomic<bool> injected_ = false;
  absl::Mutex mutex_;
  bool armed_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<DiskFault> fault_ ABSL_GUARDED_BY(mutex_);
  std::optional<DiskFault> earlier_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, int> counts_ ABSL_GUARDED_BY(mutex_);
  std::vector<DiskCall> calls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
