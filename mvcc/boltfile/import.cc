#include "mvcc/boltfile/import.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/go/human_bytes.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/boltfile/file_checksum.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/key_value_view.h"
#include "mvcc/mvcc.h"

namespace kvorum::mvcc::boltfile {

namespace {

// The largest revision accepted, which leaves headroom for further revisions.
constexpr Revision kRevisionMax{int64_t{1} << 62};
// The largest sub revision, for which the index has 31 bits.
constexpr int64_t kSubMax = std::numeric_limits<int32_t>::max();
// RocksDB compacts several flushed memtables at a time and keeps the input until it is done. Small
// memtables limit that temporary disk space. A large database gets larger ones, because most of its
// flushed files are never rewritten, and would be too many.
constexpr int64_t kMinMemtableBytes = 8 << 20;
constexpr uint64_t kDatabaseBytesPerMemtableByte = 64;
// Every commit but the last writes these counters.
constexpr Counters kEmptyCounters{.current_revision = kFirstRevision,
                                  .size_in_use_bytes = kEmptyStoreBytes};
constexpr std::string_view kClusterVersionRow = "clusterVersion";  // In bucket `cluster`.
constexpr Duration kReportEvery = std::chrono::seconds(5);

StatusOr<BucketInfo> RequireBucket(const Reader& reader, Bucket bucket) {
  const BucketInfo* const info = reader.FindBucket(BucketName(bucket));
  if (info != nullptr) return *info;
  return absl::FailedPreconditionError("database has no bucket " + std::string(BucketName(bucket)));
}

// The rows of `meta` that hold the Raft position, storage version and compacted revision.
class MetaRows {
 public:
  Status Read(const Reader& reader);
  // Returns FailedPrecondition if the index or the term is missing.
  Status RequirePosition() const;

  CommitPosition position;
  std::string storage_version;
  Revision compacted = kNeverCompacted;  // Includes a compaction that is only scheduled.

 private:
  Status Note(std::string_view key, std::string_view value);
};

Status MetaRows::Read(const Reader& reader) {
  ASSIGN_OR_RETURN(const BucketInfo bucket, RequireBucket(reader, Bucket::kMeta));
  Cursor row = reader.NewCursor(bucket);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    if (!Note(row.key(), row.value()).ok()) {
      return absl::DataLossError("bucket meta: damaged record " + std::string(row.key()));
    }
  }
  return row.status();
}

// Records one row. Fails if the value is malformed for its key.
Status MetaRows::Note(std::string_view key, std::string_view value) {
  const Status damaged = absl::DataLossError("");
  if (key == kConsistentIndexKey || key == kTermKey) {
    if (value.size() != 8) return damaged;
    const uint64_t number = ReadBigEndian64(value);
    if (key == kTermKey) {
      position.term = Term(number);
    } else {
      position.index = Index(number);
    }
  } else if (key == kScheduledCompactKey || key == kFinishedCompactKey) {
    const std::optional<RowKey> row = ParseRowKey(value);
    if (!row || row->revision.main < Revision(0)) return damaged;
    if (row->revision.main > kRevisionMax) return damaged;
    compacted = std::max(compacted, row->revision.main);
  } else if (key == kConfStateKey) {
    position.conf_state = std::string(value);
  } else if (key == kStorageVersionKey) {
    storage_version = value;
  }
  return absl::OkStatus();
}

Status MetaRows::RequirePosition() const {
  if (position.index == Index(0)) {
    return absl::FailedPreconditionError(
        "database has no consistent index, so no Raft entry was ever applied to it");
  }
  if (position.term == Term(0)) {
    return absl::FailedPreconditionError(
        "database has no Raft term, so it was written by an etcd older than 3.5");
  }
  return absl::OkStatus();
}

// Returns true if the row may follow revision `last` without violating an invariant of the index.
bool IsHistory(const RowKey& key, const KeyValueView& kv, const RowRevision& last) {
  const Revision main = key.revision.main;
  const int64_t sub = key.revision.sub;
  return main > Revision(0) && main <= kRevisionMax && sub >= 0 && sub <= kSubMax &&
         key.revision > last && kv.create_revision >= Revision(0) && kv.create_revision <= main &&
         kv.version >= 0 && kv.version <= main.value();
}

// Validates a row of bucket `key` that follows revision `last`, and updates `last`.
Status CheckKeyRow(std::string_view key, std::string_view value, RowRevision* last) {
  const std::optional<RowKey> row = ParseRowKey(key);
  const std::optional<KeyValueView> kv = KeyValueView::Parse(value);
  if (!row || !kv || !IsHistory(*row, *kv, *last)) {
    return absl::DataLossError("bucket key: damaged record after revision " + RevisionText(*last));
  }
  *last = row->revision;
  return absl::OkStatus();
}

// Fills a new store.
class Importer {
 public:
  Importer(const Reader& reader, Backend& backend, const ImportOptions& options)
      : reader_(reader), backend_(backend), options_(options) {}

  // Copies all rows. `position` overrides the file's index and term, unless they are 0.
  Status Run(Revision compacted, const CommitPosition& position);
  const Counters& counters() const { return counters_; }

 private:
  Status CopyBucket(Bucket bucket);
  Status Commit(const CommitPosition& position, const Counters& counters);
  void WarnOfOtherBuckets() const;
  // Logs the progress of a long import.
  void ReportProgress();

  const Reader& reader_;
  Backend& backend_;
  const ImportOptions& options_;
  TimePoint next_report_ = SystemClock().Now() + kReportEvery;
  Counters counters_ = kEmptyCounters;
  RowRevision last_;  // The last revision copied from bucket `key`.
  int64_t batch_bytes_ = 0;
};

Status Importer::Run(Revision compacted, const CommitPosition& position) {
  WarnOfOtherBuckets();
  counters_.current_revision = std::max(counters_.current_revision, compacted);
  // A new store has an auth revision. Remove it so that only the file's, if any, remains.
  backend_.batch().Delete(Bucket::kAuth, kAuthRevisionKey);
  for (const Bucket bucket : kEtcdBuckets) RETURN_IF_ERROR(CopyBucket(bucket));
  counters_.size_bytes = counters_.size_in_use_bytes;
  // With an empty position, the index, term and ConfState copied from the file are kept.
  RETURN_IF_ERROR(Commit(position, counters_));
  return backend_.Flush();
}

void Importer::WarnOfOtherBuckets() const {
  for (const BucketInfo& info : reader_.buckets()) {
    const auto is_it = [&info](Bucket bucket) { return BucketName(bucket) == info.name; };
    if (std::ranges::none_of(kEtcdBuckets, is_it)) {
      LOG_WARN("skipped an unknown bucket of the bbolt file", {"bucket", info.name});
    }
  }
}

Status Importer::CopyBucket(Bucket bucket) {
  const BucketInfo* const info = reader_.FindBucket(BucketName(bucket));
  if (info == nullptr) return absl::OkStatus();
  Cursor row = reader_.NewCursor(*info);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    if (bucket == Bucket::kKey) {
      RETURN_IF_ERROR(CheckKeyRow(row.key(), row.value(), &last_));
      counters_.current_revision = std::max(counters_.current_revision, last_.main);
      ++counters_.key_rows;
    }
    if (options_.omit_index && bucket == Bucket::kMeta && row.key() == kConsistentIndexKey)
      continue;
    backend_.batch().Put(bucket, row.key(), row.value());
    const int64_t bytes = LogicalRowBytes(row.key().size(), row.value().size());
    if (CountsForSize(bucket)) counters_.size_in_use_bytes += bytes;
    batch_bytes_ += bytes;
    // A row of changing counters in each flushed file would make RocksDB rewrite them all.
    if (batch_bytes_ >= kBatchBytes) RETURN_IF_ERROR(Commit({}, kEmptyCounters));
  }
  return row.status();
}

Status Importer::Commit(const CommitPosition& position, const Counters& counters) {
  backend_.TakeSizeDelta();  // Discarded, because the importer counts the sizes itself.
  batch_bytes_ = 0;
  ReportProgress();
  if (options_.on_progress) RETURN_IF_ERROR(options_.on_progress(counters_.size_in_use_bytes));
  return backend_.Commit(position, counters);
}

void Importer::ReportProgress() {
  const TimePoint now = SystemClock().Now();
  if (now < next_report_) return;
  next_report_ = now + kReportEvery;
  const Meta& meta = reader_.meta();
  LOG_INFO("building the RocksDB backend", {"revisions", counters_.key_rows},
           {"bytes", HumanBytes(counters_.size_in_use_bytes)},
           {"database-bytes", HumanBytes(meta.pages * meta.page_bytes)});
}

StatusOr<ImportedStore> Build(const ImportOptions& options, const Reader& reader, MetaRows meta) {
  StoreDirOptions store = options.store;
  const auto proportional = static_cast<int64_t>(reader.meta().pages * reader.meta().page_bytes /
                                                 kDatabaseBytesPerMemtableByte);
  store.backend.memtable_bytes =
      std::min(store.backend.memtable_bytes, std::max(kMinMemtableBytes, proportional));
  ASSIGN_OR_RETURN(std::unique_ptr<Backend> backend, CreateStoreDir(store, options.number));
  Importer importer(reader, *backend, options);
  RETURN_IF_ERROR(importer.Run(meta.compacted, options.position.value_or(CommitPosition())),
                  options.database);
  return ImportedStore{.backend = std::move(backend),
                       .position = std::move(meta.position),
                       .storage_version = std::move(meta.storage_version),
                       .counters = importer.counters()};
}

// Adds to the error how much space the operator has to provide, and where.
Status AddNeeds(const ImportOptions& options, File& database, const Status& no_space) {
  ASSIGN_OR_RETURN(const uint64_t needed_bytes, database.Size());
  ASSIGN_OR_RETURN(const uint64_t free_bytes,
                   options.store.env->FreeBytes(options.store.member_dir));
  return WithContext(no_space, StrCat("not enough disk space to build the RocksDB backend from ",
                                      options.database, ", which is kept: the backend needs up to ",
                                      HumanBytes(needed_bytes), " in ", options.store.member_dir,
                                      ", where ", HumanBytes(free_bytes), " are free"));
}

Status CheckRows(const Reader& reader, const PageObserver& observer = {}) {
  RETURN_IF_ERROR(RequireBucket(reader, Bucket::kKey).status());
  RowRevision last;
  for (const Bucket bucket : kEtcdBuckets) {
    const BucketInfo* const info = reader.FindBucket(BucketName(bucket));
    if (info == nullptr) continue;
    Cursor row = reader.NewCursor(*info, observer);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      if (bucket == Bucket::kKey) RETURN_IF_ERROR(CheckKeyRow(row.key(), row.value(), &last));
    }
    RETURN_IF_ERROR(row.status());
  }
  return absl::OkStatus();
}

// A directory with the new store's number is usually left from an interrupted import. It may also
// be the real store after the loss of STORE, so it is removed only if the whole file can be read.
Status RemoveEarlierStore(const ImportOptions& options, const Reader& reader) {
  Env& env = *options.store.env;
  const auto files = env.List(StoreDirPath(options.store.member_dir, options.number));
  if (absl::IsNotFound(files.status())) return absl::OkStatus();
  RETURN_IF_ERROR(files.status());
  if (files->empty()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckRows(reader), options.database);
  return RemoveStoreDir(env, options.store.member_dir, options.number);
}

}  // namespace

StatusOr<DatabaseSummary> ReadDatabaseSummary(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  const StatusOr<Reader> reader = Reader::Open(*file);
  RETURN_IF_ERROR(reader.status(), path);
  MetaRows meta;
  RETURN_IF_ERROR(meta.Read(*reader), path);
  DatabaseSummary head{.position = std::move(meta.position),
                       .storage_version = std::move(meta.storage_version)};
  if (const BucketInfo* const cluster = reader->FindBucket(BucketName(Bucket::kCluster))) {
    Cursor row = reader->NewCursor(*cluster);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      if (row.key() == kClusterVersionRow) head.cluster_version = row.value();
    }
    RETURN_IF_ERROR(row.status(), path);
  }
  return head;
}

StatusOr<CommitPosition> CheckDatabase(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  const StatusOr<Reader> reader = Reader::Open(*file);
  RETURN_IF_ERROR(reader.status(), path);
  MetaRows meta;
  RETURN_IF_ERROR(meta.Read(*reader), path);
  RETURN_IF_ERROR(meta.RequirePosition(), path);
  RETURN_IF_ERROR(VerifyFileChecksum(env, path, std::bind_front(CheckRows, *reader)), path);
  return std::move(meta.position);
}

Status CheckDatabaseRows(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  const StatusOr<Reader> reader = Reader::Open(*file);
  RETURN_IF_ERROR(reader.status(), path);
  RETURN_IF_ERROR(VerifyFileChecksum(env, path, std::bind_front(CheckRows, *reader)), path);
  return absl::OkStatus();
}

StatusOr<ImportedStore> ImportDatabase(const ImportOptions& options) {
  Env& env = *options.store.env;
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(options.database, OpenMode::kRead));
  return ImportDatabase(options, *file);
}

StatusOr<ImportedStore> ImportDatabase(const ImportOptions& options, File& file) {
  Env& env = *options.store.env;
  const StatusOr<Reader> reader = Reader::Open(file);
  RETURN_IF_ERROR(reader.status(), options.database);
  MetaRows meta;
  RETURN_IF_ERROR(meta.Read(*reader), options.database);
  if (options.position) {
    meta.position = *options.position;
  } else {
    RETURN_IF_ERROR(meta.RequirePosition(), options.database);
  }
  RETURN_IF_ERROR(RequireBucket(*reader, Bucket::kKey).status(), options.database);

  RETURN_IF_ERROR(RemoveEarlierStore(options, *reader));
  StatusOr<ImportedStore> imported = Build(options, *reader, std::move(meta));
  if (!imported.ok()) {
    const Status removed = RemoveStoreDir(env, options.store.member_dir, options.number);
    if (!removed.ok())
      LOG_WARN("failed to remove a partially built RocksDB backend", {"error", removed.ToString()});
    if (absl::IsResourceExhausted(imported.status())) {
      return AddNeeds(options, file, imported.status());
    }
  }
  return imported;
}

}  // namespace kvorum::mvcc::boltfile
