#include "tests/sim/backend/memory_backend.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "mvcc/revision_set.h"
#include "tests/sim/backend/row_files.h"

namespace kvorum::sim {
namespace {

using mvcc::BackendKey;
using mvcc::Bucket;

// A purge treats this many consecutive rows as one SST file. The number is small, so that crashes
// find compactions partly purged.
constexpr size_t kRowsPerPurge = 16;

std::string EndOfBucket(Bucket bucket) {
  return std::string(1, static_cast<char>(static_cast<uint8_t>(bucket) + 1));
}

std::optional<std::string> FindRow(const Rows& rows, Bucket bucket, std::string_view key) {
  const auto row = rows.find(BackendKey(bucket, key));
  if (row == rows.end()) return std::nullopt;
  return std::string(row->second.view());
}

class MemoryIterator final : public mvcc::Iterator {
 public:
  MemoryIterator(std::shared_ptr<const Rows> rows, std::string lower, std::string upper,
                 Bucket seek_bucket)
      : rows_(std::move(rows)),
        lower_(std::move(lower)),
        upper_(std::move(upper)),
        seek_bucket_(seek_bucket),
        row_(rows_->lower_bound(lower_)) {}

  bool Valid() const override { return row_ != rows_->end() && row_->first < upper_; }
  void Next() override { ++row_; }
  void Seek(std::string_view key) override {
    row_ =
        rows_->lower_bound(key.empty() ? lower_ : std::max(lower_, BackendKey(seek_bucket_, key)));
  }
  Bucket bucket() const override { return static_cast<Bucket>(row_->first[0]); }
  std::string_view key() const override { return std::string_view(row_->first).substr(1); }
  std::string_view value() const override { return row_->second.view(); }
  Status status() const override { return absl::OkStatus(); }

 private:
  const std::shared_ptr<const Rows> rows_;
  const std::string lower_;
  const std::string upper_;
  const Bucket seek_bucket_;
  Rows::const_iterator row_;
};

// A checkpoint has one row file.
class MemoryCheckpoint final : public mvcc::Checkpoint {
 public:
  MemoryCheckpoint(uint64_t origin, uint64_t number, std::shared_ptr<const Rows> rows)
      : origin_(origin),
        rows_(std::move(rows)),
        bytes_(EncodeRows(*rows_)),
        files_{{.name = RowFileName(number), .bytes = bytes_.size()}} {}

  uint64_t origin() const override { return origin_; }
  const std::vector<FileSize>& files() const override { return files_; }
  StatusOr<std::string> Read(size_t /*file*/, uint64_t offset, size_t max_bytes) override {
    return bytes_.substr(offset, max_bytes);
  }
  Status VisitMembership(const std::function<Status(const mvcc::Iterator&)>& visit) override {
    for (const Bucket bucket :
         {Bucket::kCluster, Bucket::kMembers, Bucket::kMembersRemoved, Bucket::kMeta}) {
      MemoryIterator row(rows_, BackendKey(bucket, ""), EndOfBucket(bucket), bucket);
      for (; row.Valid(); row.Next()) RETURN_IF_ERROR(visit(row));
    }
    return absl::OkStatus();
  }

 private:
  const uint64_t origin_;
  const std::shared_ptr<const Rows> rows_;
  const std::string bytes_;
  const std::vector<FileSize> files_;
};

Index AppliedIndexOf(const Rows& rows) {
  const auto row = FindRow(rows, Bucket::kMeta, mvcc::kConsistentIndexKey);
  return Index(row ? ReadBigEndian64(*row) : 0);
}

// The state that background flushes share with the backend, which they may outlive.
struct Tables {
  // Returns the committed rows for modification. Iterators and flushes keep their own version.
  Rows& Mutable() {
    if (committed.use_count() > 1) committed = std::make_shared<Rows>(*committed);
    return *committed;
  }

  // Makes `rows` the durable state, unless a write that began later completes first.
  Status Write(std::shared_ptr<const Rows> rows) {
    const uint64_t number = ++last_number;
    ++writes_running;
    // Only a flush passes the barrier, and not a purge.
    const Status status = rows == committed && barrier && !barrier(AppliedIndexOf(*rows))
                              ? absl::ResourceExhaustedError("the barrier has refused the flush")
                              : WriteRowFile(*env, directory, number, *rows);
    --writes_running;
    if (status.ok() && number > flushed_number) {
      flushed_number = number;
      flushed = std::move(rows);
    }
    return status;
  }

  Status Flush() {
    if (!failure.ok() && !absl::IsResourceExhausted(failure)) return failure;
    const int64_t bytes = committed_bytes;
    if (bytes == flushed_bytes) return failure = absl::OkStatus();
    const Status written = Write(committed);
    if (failure.ok() || absl::IsResourceExhausted(failure)) failure = written;
    RETURN_IF_ERROR(written);
    flushed_bytes = std::max(flushed_bytes, bytes);
    if (listener) listener();
    return absl::OkStatus();
  }

  Env* env = nullptr;
  std::string directory;
  std::shared_ptr<Rows> committed;
  std::shared_ptr<const Rows> flushed;
  // The total size of all commits since the backend was opened, and of those that are durable.
  int64_t committed_bytes = 0;
  int64_t flushed_bytes = 0;
  uint64_t last_number = 0;
  uint64_t flushed_number = 0;
  int writes_running = 0;
  bool flush_scheduled = false;
  Status failure;  // The error of the last flush. Only ResourceExhausted is ever cleared.
  std::function<void()> listener;
  mvcc::FlushBarrier barrier;
};

class MemoryBackend final : public mvcc::Backend {
 public:
  // `lock` is null if the backend is read-only.
  MemoryBackend(const mvcc::BackendOptions& options, MemoryBackendHooks hooks, RowFile file,
                std::unique_ptr<File> lock)
      : hooks_(std::move(hooks)),
        memtable_bytes_(hooks_.memtable_bytes > 0 ? hooks_.memtable_bytes : options.memtable_bytes),
        lock_(std::move(lock)) {
    tables_->env = options.env;
    tables_->directory = options.directory;
    tables_->flushed = tables_->committed = std::make_shared<Rows>(std::move(file.rows));
    tables_->flushed_number = tables_->last_number = file.number;
  }
  ~MemoryBackend() override { tables_->listener = nullptr; }

  mvcc::Batch& batch() override { return batch_; }
  Status Commit(const mvcc::CommitPosition& position, const mvcc::Counters& counters) override;
  int64_t TakeSizeDelta() override { return std::exchange(batch_.size_delta, 0); }

  StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override {
    if (bucket == Bucket::kKey && hooks_.before_read) hooks_.before_read();
    return FindRow(*tables_->committed, bucket, key);
  }
  std::unique_ptr<mvcc::Iterator> NewIterator(Bucket bucket, std::string_view first,
                                              std::string_view last, mvcc::Reading) override {
    return std::make_unique<MemoryIterator>(
        tables_->committed, BackendKey(bucket, first),
        last.empty() ? EndOfBucket(bucket) : BackendKey(bucket, last), bucket);
  }
  std::unique_ptr<mvcc::Iterator> NewFullIterator() override {
    return std::make_unique<MemoryIterator>(tables_->committed, "", EndOfBucket(Bucket::kLocal),
                                            Bucket::kKey);
  }
  std::unique_ptr<mvcc::Iterator> NewTwoPassIterator() override { return NewFullIterator(); }
  Status VisitHistory(const mvcc::HistoryVisitor& visit) override;

  StatusOr<Index> FlushedIndex() override { return AppliedIndexOf(*tables_->flushed); }
  StatusOr<std::optional<std::string>> GetFlushed(Bucket bucket, std::string_view key) override {
    return FindRow(*tables_->flushed, bucket, key);
  }
  Status RequestFlush() override {
    RETURN_IF_ERROR(Resume());
    ScheduleFlush();
    return absl::OkStatus();
  }
  Status Flush() override {
    RETURN_IF_ERROR(Resume());
    return tables_->Flush();
  }
  StatusOr<std::unique_ptr<mvcc::Checkpoint>> NewCheckpoint() override {
    RETURN_IF_ERROR(Flush());
    if (!origin_) origin_ = NewSystemRandom()->Next();
    return std::make_unique<MemoryCheckpoint>(*origin_, tables_->flushed_number, tables_->flushed);
  }
  StatusOr<int64_t> BytesLeft() override {
    ASSIGN_OR_RETURN(const uint64_t free, tables_->env->FreeBytes(tables_->directory));
    return static_cast<int64_t>(free) - unflushed_bytes();
  }
  void SetFlushListener(std::function<void()> listener) override {
    tables_->listener = std::move(listener);
  }
  void SetFlushBarrier(mvcc::FlushBarrier barrier) override {
    tables_->barrier = std::move(barrier);
  }

  void SetPurgeable(std::shared_ptr<const mvcc::RevisionSet> dead) override {
    purgeable_ = std::move(dead);
  }
  StatusOr<mvcc::PurgeResult> PurgeOneFile(double dead_share) override;

 private:
  class PendingBatch final : public mvcc::Batch {
   public:
    explicit PendingBatch(MemoryBackend* backend) : backend_(*backend) {}

    void Put(Bucket bucket, std::string_view key, std::string_view value) override {
      Add({.bucket = bucket, .key = std::string(key), .value = std::string(value)});
    }
    void Delete(Bucket bucket, std::string_view key) override {
      Add({.bucket = bucket, .key = std::string(key), .value = std::nullopt});
    }
    StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override {
      CHECK(bucket != Bucket::kKey);
      for (auto change = changes.rbegin(); change != changes.rend(); ++change) {
        if (change->bucket == bucket && change->key == key) return change->value;
      }
      return backend_.Get(bucket, key);
    }
    bool empty() const override { return changes.empty(); }

    std::vector<RowChange> changes;
    int64_t size_delta = 0;

   private:
    void Add(RowChange change) {
      const auto size = [&change](const std::optional<std::string>& value) {
        return value ? mvcc::LogicalRowBytes(change.key.size(), value->size()) : 0;
      };
      if (change.bucket != Bucket::kKey && mvcc::CountsForSize(change.bucket)) {
        size_delta += size(change.value) - size(*Get(change.bucket, change.key));
      }
      if (backend_.hooks_.on_change) backend_.hooks_.on_change(change);
      changes.push_back(std::move(change));
    }

    MemoryBackend& backend_;
  };

  int64_t unflushed_bytes() const { return tables_->committed_bytes - tables_->flushed_bytes; }
  // Returns OK if the backend accepts writes. After a full disk, that takes a successful flush.
  Status Resume() {
    if (lock_ == nullptr) return absl::InternalError("the backend is read-only");
    return tables_->failure.ok() ? absl::OkStatus() : tables_->Flush();
  }
  void ScheduleFlush();
  // Returns the purgeable rows of the group of flushed rows that has the highest share of them, or
  // none if that share is below `dead_share`.
  std::vector<std::string> ChoosePurge(double dead_share) const;

  const MemoryBackendHooks hooks_;
  const int64_t memtable_bytes_;
  const std::unique_ptr<File> lock_;
  const std::shared_ptr<Tables> tables_ = std::make_shared<Tables>();
  PendingBatch batch_{this};
  std::optional<uint64_t> origin_;
  std::shared_ptr<const mvcc::RevisionSet> purgeable_;
};

Status MemoryBackend::Commit(const mvcc::CommitPosition& position, const mvcc::Counters& counters) {
  RETURN_IF_ERROR(Resume());
  Rows& rows = tables_->Mutable();
  const auto put = [&](Bucket bucket, std::string_view key, std::string value) {
    tables_->committed_bytes += mvcc::LogicalRowBytes(key.size(), value.size());
    rows.insert_or_assign(BackendKey(bucket, key), SharedBytes(std::move(value)));
  };
  const std::vector<RowChange> changes = std::exchange(batch_.changes, {});
  for (const RowChange& change : changes) {
    if (change.value) {
      put(change.bucket, change.key, *change.value);
    } else {
      rows.erase(BackendKey(change.bucket, change.key));
    }
  }
  if (position.index > Index(0)) {
    put(Bucket::kMeta, mvcc::kConsistentIndexKey, BigEndian64(position.index.value()));
  }
  if (position.term > Term(0))
    put(Bucket::kMeta, mvcc::kTermKey, BigEndian64(position.term.value()));
  if (position.conf_state) put(Bucket::kMeta, mvcc::kConfStateKey, *position.conf_state);
  put(Bucket::kLocal, mvcc::kCountersKey, counters.Encode());
  if (hooks_.on_commit) hooks_.on_commit({.backend = *this, .changes = changes});
  if (unflushed_bytes() >= memtable_bytes_ && tables_->writes_running == 0) ScheduleFlush();
  return absl::OkStatus();
}

void MemoryBackend::ScheduleFlush() {
  if (std::exchange(tables_->flush_scheduled, true)) return;
  auto flush = [weak = std::weak_ptr(tables_)] {
    const std::shared_ptr<Tables> tables = weak.lock();
    if (tables == nullptr) return;
    tables->flush_scheduled = false;
    tables->Flush().IgnoreError();  // The next write returns the error.
  };
  if (!hooks_.schedule) return flush();
  hooks_.schedule(std::move(flush));
}

Status MemoryBackend::VisitHistory(const mvcc::HistoryVisitor& visit) {
  for (auto row = NewIterator(Bucket::kKey, {}, {}, mvcc::Reading::kScan); row->Valid();
       row->Next()) {
    const std::optional<mvcc::RowSummary> summary = mvcc::ParseRowSummary(row->key(), row->value());
    if (!summary) return absl::DataLossError("damaged record in bucket key");
    RETURN_IF_ERROR(visit(*summary, row->value()));
  }
  return absl::OkStatus();
}

std::vector<std::string> MemoryBackend::ChoosePurge(double dead_share) const {
  std::vector<std::string> best;
  double best_share = dead_share;
  MemoryIterator row(tables_->flushed, BackendKey(Bucket::kKey, ""), EndOfBucket(Bucket::kKey),
                     Bucket::kKey);
  while (purgeable_ != nullptr && row.Valid()) {
    std::vector<std::string> dead;
    size_t rows = 0;
    for (; rows < kRowsPerPurge && row.Valid(); ++rows, row.Next()) {
      const std::optional<mvcc::RowKey> key = mvcc::ParseRowKey(row.key());
      if (key && purgeable_->Contains(key->revision)) {
        dead.push_back(BackendKey(Bucket::kKey, row.key()));
      }
    }
    // The later group wins a tie, so a tombstone can be purged before the put that it hides.
    const double share = static_cast<double>(dead.size()) / static_cast<double>(rows);
    if (dead.empty() || share < best_share) continue;
    best = std::move(dead);
    best_share = share;
  }
  return best;
}

// A purge is durable at once, and does not make any commit durable.
StatusOr<mvcc::PurgeResult> MemoryBackend::PurgeOneFile(double dead_share) {
  RETURN_IF_ERROR(Resume());
  if (tables_->writes_running > 0) return mvcc::PurgeResult::kBusy;
  const std::vector<std::string> dead = ChoosePurge(dead_share);
  if (dead.empty()) return mvcc::PurgeResult::kNothing;
  auto survivors = std::make_shared<Rows>(*tables_->flushed);
  for (const std::string& key : dead) survivors->erase(key);
  RETURN_IF_ERROR(tables_->Write(std::move(survivors)));
  Rows& rows = tables_->Mutable();
  for (const std::string& key : dead) rows.erase(key);
  return mvcc::PurgeResult::kRewrote;
}

}  // namespace

StatusOr<std::unique_ptr<mvcc::Backend>> OpenMemoryBackend(const mvcc::BackendOptions& options,
                                                           MemoryBackendHooks hooks) {
  Env& env = *options.env;
  std::unique_ptr<File> lock;
  if (!options.read_only) {
    if (options.create) RETURN_IF_ERROR(env.CreateDirs(options.directory));
    ASSIGN_OR_RETURN(lock, env.Open(JoinPath(options.directory, "LOCK"), OpenMode::kCreate));
    RETURN_IF_ERROR(lock->TryLock());
  }
  StatusOr<RowFile> file = ReadRowFile(env, options.directory);
  const bool creates = absl::IsNotFound(file.status()) && options.create && !options.read_only;
  if (creates) {
    file = RowFile();
    RETURN_IF_ERROR(WriteRowFile(env, options.directory, file->number, file->rows));
  }
  RETURN_IF_ERROR(file.status(), "failed to open the memory backend");
  // After a process crash, the name of the file that was read may not be durable yet.
  if (!options.read_only) RETURN_IF_ERROR(env.SyncDir(options.directory));
  const auto on_commit = hooks.on_commit;
  std::unique_ptr<mvcc::Backend> backend =
      std::make_unique<MemoryBackend>(options, std::move(hooks), *std::move(file), std::move(lock));
  if (on_commit && !creates && !options.read_only) {
    on_commit({.backend = *backend, .changes = {}, .opened = true});
  }
  return backend;
}

}  // namespace kvorum::sim
