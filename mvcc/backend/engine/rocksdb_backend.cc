#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <utility>

#include "base/check.h"
#include "base/log/log.h"
#include "base/random.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/backend_factory.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/backend/engine/flush_gate.h"
#include "mvcc/backend/engine/flush_notifier.h"
#include "mvcc/backend/engine/no_space_recovery.h"
#include "mvcc/backend/engine/rocksdb_batch.h"
#include "mvcc/backend/engine/rocksdb_checkpoint.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/files/env_file_system.h"
#include "mvcc/backend/history/file_purger.h"
#include "mvcc/backend/history/history_scan.h"
#include "mvcc/backend/history/purge_filter.h"
#include "mvcc/backend/history/two_pass_tx.h"
#include "mvcc/backend/read_tx.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/small_files.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

std::string AfterBucket(Bucket bucket) {
  return std::string(1, static_cast<char>(static_cast<uint8_t>(bucket) + 1));
}

ReadTxOptions AllRows() {
  return {.lower = BackendKey(Bucket::kAlarm, ""),
          .upper = AfterBucket(Bucket::kLocal),
          .seek_bucket = Bucket::kKey,
          .reading = Reading::kScan};
}

// The value cache holds the rows of bucket `key` that are in use, and their blocks' other rows are
// unrelated, so these blocks are not cached.
rocksdb::ReadOptions LookupIn(Bucket bucket) {
  rocksdb::ReadOptions options;
  options.fill_cache = bucket != Bucket::kKey;
  return options;
}

class RocksDbBackend : public Backend {
 public:
  RocksDbBackend(const BackendOptions& options, std::unique_ptr<ClosableEnv> env,
                 std::unique_ptr<rocksdb::DB> db, std::shared_ptr<FlushNotifier> notifier,
                 std::shared_ptr<FlushGate> gate, std::shared_ptr<NoSpaceRecovery> full_disk,
                 std::shared_ptr<PurgeFilterFactory> filter)
      : files_(*options.env),
        directory_(options.directory),
        env_(std::move(env)),
        notifier_(std::move(notifier)),
        gate_(std::move(gate)),
        full_disk_(std::move(full_disk)),
        filter_(std::move(filter)),
        db_(std::move(db)),
        batch_(*db_),
        purger_(*db_, *filter_, *options.env, options.directory) {}
  ~RocksDbBackend() override {
    rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/false);
    env_->EndSleeps();
    rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/true);
    const rocksdb::Status closed = db_->Close();
    if (!closed.ok()) LOG_WARN("failed to close the RocksDB backend", {"error", closed.ToString()});
  }

  Batch& batch() override { return batch_; }
  Status Commit(const CommitPosition& position, const Counters& counters) override;
  int64_t TakeSizeDelta() override { return batch_.TakeSizeDelta(); }

  StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override {
    return ReadRocksDb(*db_, LookupIn(bucket), BackendKey(bucket, key));
  }
  std::vector<std::string> TryGet(Bucket bucket, std::span<const std::string> keys) override;
  std::unique_ptr<Iterator> NewIterator(Bucket bucket, std::string_view first,
                                        std::string_view last, Reading reading) override {
    return NewReadTx(*db_, {.lower = BackendKey(bucket, first),
                            .upper = last.empty() ? AfterBucket(bucket) : BackendKey(bucket, last),
                            .seek_bucket = bucket,
                            .reading = reading});
  }
  std::unique_ptr<Iterator> NewFullIterator() override { return NewReadTx(*db_, AllRows()); }
  std::unique_ptr<Iterator> NewTwoPassIterator() override { return NewTwoPassTx(*db_, AllRows()); }
  Status VisitHistory(const HistoryVisitor& visit) override { return ScanHistory(*db_, visit); }

  StatusOr<Index> FlushedIndex() override;
  StatusOr<std::optional<std::string>> GetFlushed(Bucket bucket, std::string_view key) override {
    RETURN_IF_ERROR(RetryFlush());
    rocksdb::ReadOptions options;
    options.read_tier = rocksdb::kPersistedTier;  // Skips the memtables, as the WAL is disabled.
    return ReadRocksDb(*db_, options, BackendKey(bucket, key));
  }
  Status RequestFlush() override;
  Status Flush() override;
  StatusOr<std::unique_ptr<Checkpoint>> NewCheckpoint() override {
    RETURN_IF_ERROR(Flush());
    return NewRocksDbCheckpoint(*db_, files_, directory_, origin_);
  }
  StatusOr<int64_t> BytesLeft() override { return full_disk_->BytesLeft(*db_); }
  void SetFlushListener(std::function<void()> listener) override {
    notifier_->SetListener(std::move(listener));
  }
  void SetFlushBarrier(FlushBarrier barrier) override { gate_->SetBarrier(std::move(barrier)); }

  void SetPurgeable(std::shared_ptr<const RevisionSet> dead) override {
    filter_->Set(std::move(dead));
  }
  StatusOr<PurgeResult> PurgeOneFile(double dead_share) override;

 private:
  // Starts a flush, whose edit makes RocksDB switch to a new MANIFEST.
  Status RequestNewManifest();
  // Deletes the files that RocksDB has quarantined, once the new MANIFEST is in place.
  void DeleteQuarantinedFiles();
  // Retries a flush request that RocksDB could not accept earlier.
  Status RetryFlush() {
    return flush_wanted_.load(std::memory_order_acquire) ? RequestFlush() : absl::OkStatus();
  }
  Status ResumeIfStopped() {
    return full_disk_->stopped() ? full_disk_->Resume(*db_) : absl::OkStatus();
  }

  Env& files_;
  const std::string directory_;
  const uint64_t origin_ = NewSystemRandom()->Next();
  const std::unique_ptr<ClosableEnv> env_;
  const std::shared_ptr<FlushNotifier> notifier_;
  const std::shared_ptr<FlushGate> gate_;
  const std::shared_ptr<NoSpaceRecovery> full_disk_;
  const std::shared_ptr<PurgeFilterFactory> filter_;
  const std::unique_ptr<rocksdb::DB> db_;
  RocksDbBatch batch_;                   // Apply thread only.
  FilePurger purger_;                    // Maintenance thread only.
  bool new_manifest_requested_ = false;  // Maintenance thread only.

  std::atomic<bool> flush_wanted_{false};
  absl::Mutex mutex_;
  Index flushed_index_ ABSL_GUARDED_BY(mutex_);
};

Status RocksDbBackend::Commit(const CommitPosition& position, const Counters& counters) {
  gate_->OnCommit(position.index);
  const bool large = batch_.large();
  Status written = batch_.Write(position, counters);
  if (absl::IsResourceExhausted(written)) {
    RETURN_IF_ERROR(full_disk_->Resume(*db_));
    written = batch_.Write(position, counters);
  }
  RETURN_IF_ERROR(written);
  // RocksDB would keep the oversized memtable until the next write.
  if (large) flush_wanted_.store(true, std::memory_order_release);
  // The commit has succeeded, even if an earlier flush request fails for lack of space.
  const Status flush = RetryFlush();
  return absl::IsResourceExhausted(flush) ? absl::OkStatus() : flush;
}

std::vector<std::string> RocksDbBackend::TryGet(Bucket bucket, std::span<const std::string> keys) {
  std::vector<std::string> backend_keys;
  backend_keys.reserve(keys.size());
  for (const std::string& key : keys) backend_keys.push_back(BackendKey(bucket, key));
  const std::vector<rocksdb::Slice> slices(backend_keys.begin(), backend_keys.end());
  std::vector<rocksdb::PinnableSlice> found(keys.size());
  std::vector<rocksdb::Status> statuses(keys.size());
  rocksdb::ReadOptions options = LookupIn(bucket);
  options.io_timeout = kNoWaitForDisk;
  db_->MultiGet(options, db_->DefaultColumnFamily(), keys.size(), slices.data(), found.data(),
                statuses.data(), /*sorted_input=*/true);
  std::vector<std::string> values(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    if (statuses[i].ok()) values[i] = found[i].ToString();
  }
  return values;
}

Status RocksDbBackend::RequestFlush() {
  RETURN_IF_ERROR(ResumeIfStopped());
  // Each request seals a memtable, however small, and a third sealed memtable throttles commits.
  // On a slow disk, RetryFlush therefore repeats the request later.
  uint64_t sealed = 0;
  db_->GetIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &sealed);
  if (sealed >= 2) {
    flush_wanted_.store(true, std::memory_order_release);
    return absl::OkStatus();
  }
  rocksdb::FlushOptions options;
  options.wait = false;
  options.allow_write_stall = true;  // Otherwise the call could block until a write stall ends.
  const rocksdb::Status status = db_->Flush(options);
  // If all memtables are full, RocksDB cannot switch to a new one. RetryFlush tries again later.
  flush_wanted_.store(status.IsTryAgain(), std::memory_order_release);
  if (status.IsTryAgain()) return absl::OkStatus();
  return FromRocksDb(status);
}

Status RocksDbBackend::Flush() {
  RETURN_IF_ERROR(ResumeIfStopped());
  rocksdb::FlushOptions options;
  options.wait = true;
  // Otherwise Flush would first wait for compactions to catch up, which never happens on a full
  // disk.
  options.allow_write_stall = true;
  const rocksdb::SequenceNumber last = db_->GetLatestSequenceNumber();
  const uint64_t errors = notifier_->errors();
  RETURN_IF_ERROR(FromRocksDb(db_->Flush(options)), "failed to flush the RocksDB backend");
  // RocksDB stops honoring `wait` once it has resumed after an error, so wait here too.
  RETURN_IF_ERROR(notifier_->WaitForFlush(last, errors), "failed to flush the RocksDB backend");
  return absl::OkStatus();
}

StatusOr<PurgeResult> RocksDbBackend::PurgeOneFile(double dead_share) {
  DeleteQuarantinedFiles();
  StatusOr<PurgeResult> result;
  {
    absl::MutexLock lock(&full_disk_->work_mutex());
    result = purger_.PurgeOne(dead_share);
  }
  // The output of a rewrite is kept while the MANIFEST may name it, and the next attempt may need
  // that space.
  if (absl::IsResourceExhausted(result.status()) && env_->manifest_guard().in_doubt()) {
    if (const Status requested = RequestNewManifest(); !MayRepeat(requested)) {
      RETURN_IF_ERROR(requested);
    }
  }
  return result;
}

Status RocksDbBackend::RequestNewManifest() {
  new_manifest_requested_ = true;
  // RocksDB does not flush an empty memtable, so this deletes a row that never exists. If the write
  // is rejected, another flush is pending, or RocksDB has stopped and switches when it resumes.
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  options.no_slowdown = true;
  db_->Delete(options, BackendKey(Bucket::kLocal, "")).PermitUncheckedError();
  return RequestFlush();
}

void RocksDbBackend::DeleteQuarantinedFiles() {
  if (!new_manifest_requested_ || env_->manifest_guard().in_doubt()) return;
  new_manifest_requested_ = false;
#if KVORUM_ROCKSDB_SINCE(8, 9)
  // Enabling deletions scans the directory, which RocksDB otherwise does only every six hours.
  db_->DisableFileDeletions().PermitUncheckedError();
#if KVORUM_ROCKSDB_SINCE(9, 0)
  db_->EnableFileDeletions().PermitUncheckedError();
#else
  db_->EnableFileDeletions(/*force=*/false).PermitUncheckedError();
#endif
#endif
}

StatusOr<Index> RocksDbBackend::FlushedIndex() {
  absl::MutexLock lock(&mutex_);
  if (!notifier_->TakeFlushed()) return flushed_index_;
  const StatusOr<std::optional<std::string>> row = GetFlushed(Bucket::kMeta, kConsistentIndexKey);
  if (!row.ok()) {
    notifier_->MarkFlushed();
    return row.status();
  }
  if (*row && (*row)->size() == 8) flushed_index_ = Index(ReadBigEndian64(**row));
  return flushed_index_;
}

enum class OpenFiles { kAll, kFew };

StatusOr<std::unique_ptr<Backend>> OpenRocksDb(const BackendOptions& options,
                                               OpenFiles open_files) {
  std::unique_ptr<ClosableEnv> env = ClosableEnv::New(*options.env);
  rocksdb::Options rocksdb_options = MakeRocksDbOptions(options, env.get());
  if (open_files == OpenFiles::kFew) KeepFewFilesOpen(&rocksdb_options);
  auto notifier = std::make_shared<FlushNotifier>();
  auto full_disk = std::make_shared<NoSpaceRecovery>(*options.env, options.directory);
  auto gate = std::make_shared<FlushGate>();
  rocksdb_options.listeners = {full_disk, notifier, gate};
  auto filter = std::make_shared<PurgeFilterFactory>();
  rocksdb_options.compaction_filter_factory = filter;
  rocksdb_options.table_properties_collector_factories.push_back(NewHistoryCollectorFactory());
  std::unique_ptr<rocksdb::DB> db;
  rocksdb::Status opened =
      OpenDb(rocksdb_options, options.directory,
             options.read_only ? DbAccess::kReadOnly : DbAccess::kReadWrite, &db);
  if (opened.ok() && open_files == OpenFiles::kFew) {
    // Detects damaged metadata now, as opening all files would.
    rocksdb::TablePropertiesCollection properties;
    opened = db->GetPropertiesOfAllTables(&properties);
  }
  if (!opened.ok()) {
    const Status failed = FromRocksDb(opened);
    std::string context = "failed to open the RocksDB backend " + options.directory;
    // For some damage to the metadata of an SST file, RocksDB names only the MANIFEST.
    if (absl::IsDataLoss(failed) && opened.ToString().find(".sst") == std::string::npos) {
      for (const std::string& path : FindUnreadableSstFiles(*options.env, options.directory)) {
        context += " (" + path + " is damaged or incomplete)";
      }
    }
    return WithContext(failed, context);
  }
  // Without a WAL, everything that was recovered is in SST files.
  notifier->SetFlushed(db->GetLatestSequenceNumber());
  return std::make_unique<RocksDbBackend>(options, std::move(env), std::move(db),
                                          std::move(notifier), std::move(gate),
                                          std::move(full_disk), std::move(filter));
}

// Earlier releases never merged small files, and may have left more than the process can open.
Status MergeSmallFilesBeforeOpen(const BackendOptions& options) {
  LOG_INFO("the RocksDB backend has many SST files for the open-file limit; merging small files",
           {"path", options.directory}, {"files", CountSstFiles(*options.env, options.directory)});
  ASSIGN_OR_RETURN(const std::unique_ptr<Backend> backend, OpenRocksDb(options, OpenFiles::kFew));
  // No row is purgeable yet, so each call merges files.
  StatusOr<PurgeResult> result = PurgeResult::kRewrote;
  while (result.ok() && *result == PurgeResult::kRewrote) result = backend->PurgeOneFile(0);
  // A full disk must not prevent the start. The next purge continues the merge.
  if (!MayRepeat(result.status())) RETURN_IF_ERROR(result.status());
  LOG_INFO("finished merging small SST files",
           {"files", CountSstFiles(*options.env, options.directory)});
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<Backend>> OpenBackend(const BackendOptions& options) {
  CHECK(options.env != nullptr);
  if (auto* const factory = dynamic_cast<BackendFactory*>(options.env)) {
    return factory->NewBackend(options);
  }
  if (!options.create && HasTooManySstFiles(*options.env, options.directory)) {
    if (options.read_only) return OpenRocksDb(options, OpenFiles::kFew);
    RETURN_IF_ERROR(MergeSmallFilesBeforeOpen(options));
  }
  return OpenRocksDb(options, OpenFiles::kAll);
}

}  // namespace kvorum::mvcc
