#include "tests/sim/disk.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kHealthyDiskBytes = uint64_t{1} << 40;
constexpr uint64_t kSmallestBlockBytes = 512;

CoveragePoint write_failed_halfway("fault: write failed halfway");
CoveragePoint log_read_for_follower("entries read from the WAL for a follower");

// A segment is opened under a temporary name, which it loses later.
bool IsWalSegment(const std::string& path) {
  return path.find("/wal") != std::string::npos &&
         (path.ends_with(".wal") || path.ends_with(".tmp"));
}

}  // namespace

class Disk::DiskFile final : public File {
 public:
  DiskFile(Disk* disk, std::string path, std::unique_ptr<File> file)
      : disk_(*disk), path_(std::move(path)), file_(std::move(file)) {
    disk_.open_files_.insert(file_.get());
  }
  ~DiskFile() override { disk_.open_files_.erase(file_.get()); }

  // Lets the disk tear the writes to this file, which is a WAL segment.
  Status FollowRecords() {
    ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
    std::string contents(size, '\0');
    if (size > 0) RETURN_IF_ERROR(file_->ReadAt(0, contents).status());
    records_.emplace(std::move(contents));
    return absl::OkStatus();
  }

  StatusOr<size_t> ReadAt(uint64_t offset, std::span<char> out) override {
    if (disk_.scheduler_.task_name() == "log-reads") {
      log_read_for_follower.Hit();
      disk_.Delay(path_, disk_.settings_.sync_time);
    }
    return file_->ReadAt(offset, out);
  }
  Status WriteAt(uint64_t offset, std::string_view bytes) override {
    disk_.Delay(path_, Duration(0));
    const size_t head = DrawShortWrite(offset, bytes.size());
    if (head > 0) {
      disk_.BeforeChange("write", path_);
      RETURN_IF_ERROR(file_->WriteAt(offset, bytes.substr(0, head)));
    }
    Status status = BeforeWrite();
    if (status.ok()) status = file_->WriteAt(offset + head, bytes.substr(head));
    if (head > 0 && !status.ok()) write_failed_halfway.Hit();
    if (records_ && status.ok()) records_->OnWrite(offset, bytes);
    return status;
  }
  Status WriteAt(uint64_t offset, std::span<const std::string_view> chunks) override {
    for (const std::string_view chunk : chunks) {
      RETURN_IF_ERROR(WriteAt(offset, chunk));
      offset += chunk.size();
    }
    return absl::OkStatus();
  }
  StatusOr<uint64_t> Size() override { return file_->Size(); }
  Status Truncate(uint64_t size) override {
    disk_.BeforeChange("truncate", path_);
    RETURN_IF_ERROR(file_->Truncate(size));
    if (records_) records_->OnTruncate(size);
    return absl::OkStatus();
  }
  Status Preallocate(uint64_t size) override {
    disk_.BeforeChange("preallocate", path_);
    return file_->Preallocate(size);
  }
  Reservation GetReservation() override {
    return disk_.copy_on_write_ ? Reservation::kCopyOnWrite : Reservation::kInPlace;
  }
  bool ReservedBlocksSyncSlowly() override { return !disk_.copy_on_write_; }
  bool BypassCache() override { return direct_ = !disk_.copy_on_write_ && file_->BypassCache(); }
  Status SyncData() override { return Sync(); }
  Status Sync() override {
    disk_.Delay(path_, disk_.settings_.sync_time);
    disk_.BeforeChange("sync", path_);
    const std::optional<uint64_t> tear =
        records_ ? records_->DrawTear(disk_.wal_tears_, disk_.draw_) : std::nullopt;
    if (tear) TearAt(*tear);
    return file_->Sync();
  }
  Status TryLock() override { return file_->TryLock(); }
  Status Unlock() override { return file_->Unlock(); }
  Status Close() override { return file_->Close(); }

 private:
  // Returns the size of a first part that is written separately, or 0. A crash, an I/O error or a
  // full disk can then end the write halfway. The kernel stops only between blocks (wal/format.md).
  size_t DrawShortWrite(uint64_t offset, size_t size) {
    if (size == 0) return 0;
    const uint64_t block = direct_ ? kBlockBytes : kSmallestBlockBytes;
    const uint64_t end = offset + disk_.draw_.Below(size);
    return std::max(offset, end - end % block) - offset;
  }
  Status BeforeWrite() {
    disk_.BeforeChange("write", path_);
    if (!disk_.copy_on_write_ || !disk_.full()) return absl::OkStatus();
    return absl::ResourceExhaustedError(StrCat("write ", path_, ": No space left on device"));
  }
  // Loses power with the bytes before `offset` on the disk, and zeros after them.
  void TearAt(uint64_t offset) {
    disk_.scheduler_.Trace(StrCat("FAULT: write to ", path_, " torn at offset ", offset));
    disk_.Disarm();
    const uint64_t size = file_->Size().value();
    CHECK_OK(file_->Truncate(offset));
    file_->Truncate(size).IgnoreError();  // On a full disk, the file ends at the tear.
    CHECK_OK(file_->Sync());
    disk_.lose_power_();
  }

  Disk& disk_;
  const std::string path_;
  const std::unique_ptr<File> file_;
  std::optional<UnsyncedRecords> records_;  // Set for a WAL segment that is open for writing.
  bool direct_ = false;
};

Disk::Disk(SeededScheduler* scheduler, const DiskSettings& settings, MemoryBackendHooks hooks)
    : scheduler_(*scheduler),
      settings_(settings),
      hooks_(std::move(hooks)),
      draw_(scheduler->NewRandom()),
      files_(scheduler->world().clock()),
      copy_on_write_(draw_.OneIn(3)) {
  hooks_.memtable_bytes = settings.memtable_bytes;
  hooks_.schedule = [this](Task flush) {
    scheduler_.current().After(DrawLatency(settings_.flush_time), "flush", std::move(flush));
  };
  hooks_.before_read = [this] {
    if (at_backend_read_ && scheduler_.task_name().starts_with("read")) {
      std::exchange(at_backend_read_, nullptr)();
    }
  };
}

void Disk::WithoutFaults(const std::function<void(Env&)>& work) {
  Disarm();
  work(files_);
}

// ---- Faults ----

void Disk::EndProcess() {
  // Closing releases the space of removed files.
  for (File* const file : std::exchange(open_files_, {})) file->Close().IgnoreError();
  files_.KillProcess();
  Disarm();
  errors_.clear();
  was_full_ = full();
}

void Disk::LosePower() {
  EndProcess();
  // A prefix of a file's changes could end inside a sector, which disks write atomically.
  files_.Crash(
      {.files = draw_.OneOf({Unsynced::kLost, Unsynced::kSectorsKept, Unsynced::kSectorsKept}),
       .names = draw_.OneOf({Unsynced::kLost, Unsynced::kPrefixKept}),
       .seed = draw_.Next()});
}

void Disk::CrashAt(int64_t nth, std::string path_part, Task crash) {
  crash_point_ = {.remaining = nth, .pattern = std::move(path_part), .action = std::move(crash)};
}

void Disk::RunAt(int64_t nth, std::string pattern, Task action) {
  triggers_.push_back(
      {.remaining = nth, .pattern = std::move(pattern), .action = std::move(action)});
}

void Disk::SetWalTears(const WalTears& tears, Task lose_power) {
  wal_tears_ = tears;
  lose_power_ = std::move(lose_power);
}

void Disk::InjectError() {
  using Op = FaultEnv::Op;
  const Op op = draw_.OneOf({Op::kOpen, Op::kRead, Op::kWrite, Op::kWrite, Op::kWrite, Op::kSync,
                             Op::kSync, Op::kSyncDir, Op::kRename, Op::kRemove, Op::kCreateDir});
  const int64_t nth = draw_.Between(1, 5);
  errors_.push_back({.op = op, .call = files_.Calls(op) + nth});
  files_.FailNthCall(op, nth, absl::InternalError("Input/output error"));
}

bool Disk::had_error() const {
  return std::any_of(errors_.begin(), errors_.end(), std::bind_front(&Disk::HasStruck, this));
}

bool Disk::had_sync_error() const {
  return std::any_of(errors_.begin(), errors_.end(), [this](const InjectedError& error) {
    using Op = FaultEnv::Op;
    return (error.op == Op::kSync || error.op == Op::kSyncDir) && HasStruck(error);
  });
}

void Disk::SlowDown(Duration time, Duration delay) {
  slow_until_ = scheduler_.Now() + time;
  slow_delay_ = delay;
}

Duration Disk::added_delay() const {
  return scheduler_.Now() < slow_until_ ? slow_delay_ : Duration(0);
}

void Disk::Fill(Duration time) {
  ++fills_;
  was_full_ = true;
  files_.SetDiskBytes(files_.UsedBytes() + draw_.OneOf<uint64_t>({0, 5'000, 50'000, 2'000'000}));
  scheduler_.world().After(time, "free disk space", [this] {
    if (--fills_ == 0) files_.SetDiskBytes(kHealthyDiskBytes);
  });
}

void Disk::Disarm() {
  crash_point_ = {};
  std::erase_if(errors_, [this](const InjectedError& error) { return !HasStruck(error); });
  files_.ClearFaults();
}

bool Disk::Trigger::Count(const std::string& change) {
  return remaining > 0 && change.find(pattern) != std::string::npos && --remaining == 0;
}

void Disk::BeforeChange(const char* operation, const std::string& path) {
  const std::string change = StrCat(operation, " ", path);
  const auto run_if_due = [&](Trigger& trigger) {
    if (!trigger.Count(change)) return;
    scheduler_.Trace(StrCat("fault point: before ", change));
    std::exchange(trigger.action, nullptr)();
  };
  for (Trigger& trigger : triggers_) run_if_due(trigger);
  run_if_due(crash_point_);
}

Duration Disk::DrawLatency(Duration healthy) {
  const Duration longest = healthy + added_delay();
  return draw_.Between(longest / 4, longest);
}

void Disk::Delay(const std::string& path, Duration healthy) {
  if (path.find("/wal") == std::string::npos && path.find("/snap") == std::string::npos) return;
  const Duration latency = DrawLatency(healthy);
  if (latency > Duration(0)) scheduler_.Sleep(latency);
}

// ---- The backend and Env ----

StatusOr<std::unique_ptr<mvcc::Backend>> Disk::NewBackend(const mvcc::BackendOptions& options) {
  // A received checkpoint is not the member's state yet, so the checkers must not see it.
  if (options.directory.find("/checkpoint") != std::string::npos) return OpenMemoryBackend(options);
  return OpenMemoryBackend(options, hooks_);
}

StatusOr<std::unique_ptr<File>> Disk::Open(const std::string& path, OpenMode mode,
                                           uint32_t permissions) {
  if (mode != OpenMode::kRead && mode != OpenMode::kReadWrite) BeforeChange("create", path);
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, files_.Open(path, mode, permissions));
  auto opened = std::make_unique<DiskFile>(this, path, std::move(file));
  if (mode != OpenMode::kRead && IsWalSegment(path)) RETURN_IF_ERROR(opened->FollowRecords());
  return opened;
}

Status Disk::CreateDir(const std::string& dir, uint32_t permissions) {
  BeforeChange("mkdir", dir);
  return files_.CreateDir(dir, permissions);
}

Status Disk::Rename(const std::string& from, const std::string& to) {
  BeforeChange("rename to", to);
  return files_.Rename(from, to);
}

Status Disk::Link(const std::string& from, const std::string& to) {
  BeforeChange("link to", to);
  return files_.Link(from, to);
}

Status Disk::RemoveFile(const std::string& path) {
  BeforeChange("remove", path);
  return files_.RemoveFile(path);
}

Status Disk::RemoveDir(const std::string& dir) {
  BeforeChange("rmdir", dir);
  return files_.RemoveDir(dir);
}

Status Disk::SyncDir(const std::string& dir) {
  Delay(dir, settings_.sync_time);
  BeforeChange("sync", dir);
  return files_.SyncDir(dir);
}

}  // namespace kvorum::sim
