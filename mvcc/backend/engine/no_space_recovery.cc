#include "mvcc/backend/engine/no_space_recovery.h"

#include <rocksdb/version.h>

#include <algorithm>

#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/files/reserving_file_system.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

// Free space that a RocksDB compaction must leave for flushes and the WAL.
constexpr uint64_t kMergeReserveBytes = 16 << 20;
constexpr Duration kReportInterval = std::chrono::minutes(1);
constexpr Duration kMaxResumeBackoff = std::chrono::seconds(10);

// Since RocksDB 8.6, a resume aborts flushes that were requested for another reason, and
// seals the active memtable even if it is empty.
constexpr bool kResumeNeedsItsOwnFlush = KVORUM_ROCKSDB_SINCE(8, 6);

// The database that this thread is resuming, if any.
thread_local rocksdb::DB* resuming_db = nullptr;

bool IsNoSpace(const rocksdb::Status& status) {
  return absl::IsResourceExhausted(FromRocksDb(status));
}

uint64_t BytesInMemory(rocksdb::DB& db) {
  uint64_t bytes = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes);
  return bytes;
}

rocksdb::Status ResumeRocksDb(rocksdb::DB& db) {
#if KVORUM_ROCKSDB_SINCE(8, 9)
  return db.Resume();  // RocksDB quarantines the files that a failed MANIFEST write refers to.
#else
  // After a failed MANIFEST write, RocksDB requires file deletions to be disabled but does not
  // disable them itself. Resume enables them again.
  db.DisableFileDeletions();
  const rocksdb::Status status = db.Resume();
  db.EnableFileDeletions(/*force=*/false);
  return status;
#endif
}

}  // namespace

StatusOr<int64_t> NoSpaceRecovery::BytesLeft(rocksdb::DB& db) const {
  ASSIGN_OR_RETURN(const uint64_t free, env_.FreeBytes(directory_));
  return static_cast<int64_t>(free - BytesInMemory(db));
}

// If another background job fails during a resume, RocksDB aborts it and leaves a queued flush that
// it wrongly considers scheduled. The next resume would wait for that flush forever, so no other
// job may be running.
Status NoSpaceRecovery::Resume(rocksdb::DB& db) {
  if (!work_mutex_.TryLock()) {
    return absl::ResourceExhaustedError(
        "not enough disk space for the RocksDB backend; an SST file is being rewritten");
  }
  const Status resumed = ResumeExclusively(db);
  work_mutex_.Unlock();
  return resumed;
}

Status NoSpaceRecovery::ResumeExclusively(rocksdb::DB& db) {
  const uint64_t in_memory = BytesInMemory(db);
  ASSIGN_OR_RETURN(const uint64_t free, env_.FreeBytes(directory_));
  // A memtable is smaller on disk, but only a flush shows by how much.
  const bool fits = free >= in_memory || free >= tried_with_ + in_memory / 8;
  uint64_t flushes = 0;
  uint64_t merges = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningFlushes, &flushes);
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &merges);
  if (env_.FreeInodes(directory_).value_or(std::nullopt) == uint64_t{0}) {
    return absl::ResourceExhaustedError("cannot flush the RocksDB memtables: no inodes are free");
  }
  if (!fits || flushes + merges > 0) {
    return absl::ResourceExhaustedError(
        StrCat("not enough disk space to flush the RocksDB memtables: ", free, " bytes are free, ",
               in_memory, " are needed"));
  }
  if (SystemClock().Now() < next_attempt_) {
    return absl::ResourceExhaustedError(
        "not enough disk space to flush the RocksDB memtables; the last attempt failed");
  }
  resuming_db = &db;
  const rocksdb::Status status = ResumeRocksDb(db);
  resuming_db = nullptr;
  if (!status.ok()) {
    tried_with_ = free;
    if (kResumeNeedsItsOwnFlush || IsAccessDenied(status)) BackOff();
    return WithContext(FromRocksDb(status), "failed to flush the RocksDB memtables");
  }
  tried_with_ = 0;
  failing_since_.reset();
  if (stopped_.exchange(false))
    LOG_INFO("disk space is available again; the RocksDB backend accepts writes");
  return absl::OkStatus();
}

// Each failed attempt leaves an empty memtable, which uses memory and slows down reads until a
// flush succeeds. Attempts fail repeatedly if the file system reports free space but rejects
// writes, for example when it has no free inodes. The backoff prolongs such an outage by at most a
// sixteenth.
void NoSpaceRecovery::BackOff() {
  const TimePoint now = SystemClock().Now();
  if (!failing_since_) failing_since_ = now;
  next_attempt_ = now + std::min<Duration>((now - *failing_since_) / 16, kMaxResumeBackoff);
}

// RocksDB queues at most one flush. If a flush was requested while the previous one was failing, it
// is still queued at the resume, whose own request is then dropped as a duplicate. RocksDB aborts
// the old request, and the resume waits forever. A resume seals the memtable after it has scheduled
// the old request and before it makes its own, so this callback waits for the queue to drain.
void NoSpaceRecovery::OnMemTableSealed(const rocksdb::MemTableInfo&) {
  if (!kResumeNeedsItsOwnFlush || resuming_db == nullptr) return;
  // Pausing waits for all scheduled jobs. RocksDB does not hold its mutex during this callback.
  if (resuming_db->PauseBackgroundWork().ok()) resuming_db->ContinueBackgroundWork();
}

void NoSpaceRecovery::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                        rocksdb::Status* error) {
  if (!IsNoSpace(*error)) {
    LOG_WARN("background error in the RocksDB backend", {"reason", static_cast<int>(reason)},
             {"severity", static_cast<int>(error->severity())}, {"error", error->ToString()});
    return;
  }
  // A failed compaction is retried and is harmless, unless writes are stalled on it. Without an
  // error, those would wait forever.
  if (reason == rocksdb::BackgroundErrorReason::kCompaction) {
    if (!writes_held_up_) *error = rocksdb::Status::OK();
    return;
  }
  if (!stopped_.exchange(true)) {
    LOG_WARN(
        "not enough disk space for the RocksDB backend; it rejects writes until space is freed",
        {"error", error->ToString()});
  }
}

void NoSpaceRecovery::OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) {
  writes_held_up_ = info.condition.cur == rocksdb::WriteStallCondition::kStopped;
}

void NoSpaceRecovery::OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& job) {
  uint64_t needed = kMergeReserveBytes;
  for (const auto& [path, table] : job.table_properties) {
    needed += table->data_size + table->index_size;
  }
  const StatusOr<uint64_t> free = env_.FreeBytes(directory_);
  const bool refuse = free.ok() && *free < needed;
  RefuseTablesHere(refuse);
  if (refuse) ReportRefusedMerge(needed, *free);
}

void NoSpaceRecovery::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) {
  RefuseTablesHere(false);
}

void NoSpaceRecovery::ReportRefusedMerge(uint64_t needed, uint64_t free) {
  const TimePoint now = SystemClock().Now();
  absl::MutexLock lock(&report_mutex_);
  if (now < next_report_) return;
  next_report_ = now + kReportInterval;
  LOG_WARN("not enough disk space for a RocksDB compaction; will retry", {"needed-bytes", needed},
           {"free-bytes", free});
}

}  // namespace kvorum::mvcc
