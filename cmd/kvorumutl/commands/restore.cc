#include "cmd/kvorumutl/commands/restore.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/files/durable_dirs.h"
#include "base/go/go_quote.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/backup_archive.h"
#include "cmd/kvorumutl/database/database_file.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "features/backup/restore/snapshot_output.h"
#include "mvcc/backend/schema.h"
#include "mvcc/boltfile/file_checksum.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/boltfile/snapshot_sum.h"
#include "mvcc/revision.h"
#include "mvcc/store/store.h"
#include "server/bootstrap/prebuilt_backend.h"
#include "server/takeover/stale_copy.h"
#include "wal/segment.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

// The WAL is built in this subdirectory of the WAL directory, which may be a mount point.
constexpr std::string_view kWalStagingDir = "kvorumutl-restore.tmp";
// The largest revision accepted, which leaves headroom for later writes.
constexpr int64_t kRevisionMax = int64_t{1} << 62;

// The facts about the data on which the changes of a restore depend.
struct SourceFacts {
  Revision latest;                  // The highest revision; needed for a bump or a warning.
  std::vector<std::string> alarms;  // The keys of the alarm records; needed only to clear them.
  FormerMembers members;            // Needed only for a warning.

  Status NoteRevision(std::string_view row_key) {
    const std::optional<mvcc::RowKey> key = mvcc::ParseRowKey(row_key);
    if (!key) return absl::DataLossError("damaged record in bucket key");
    latest = std::max(latest, key->revision.main);
    return absl::OkStatus();
  }
};

constexpr mvcc::Bucket kMemberBuckets[] = {mvcc::Bucket::kMembers, mvcc::Bucket::kMembersRemoved};

Status VisitRecords(const bolt::Reader& reader, mvcc::Bucket bucket,
                    const std::function<Status(bolt::Cursor& record)>& visit) {
  const bolt::BucketInfo* const info = reader.FindBucket(BucketName(bucket));
  if (info == nullptr) return absl::OkStatus();
  bolt::Cursor row = reader.NewCursor(*info);
  for (row.SeekToFirst(); row.Valid(); row.Next()) RETURN_IF_ERROR(visit(row));
  return row.status();
}

StatusOr<SourceFacts> ReadFacts(File& snapshot, const RestoreOptions& options, bool find_latest) {
  ASSIGN_OR_RETURN(const bolt::Reader reader, bolt::Reader::Open(snapshot));
  SourceFacts facts;
  if (options.clear_alarms) {
    RETURN_IF_ERROR(VisitRecords(reader, mvcc::Bucket::kAlarm, [&facts](bolt::Cursor& record) {
      facts.alarms.emplace_back(record.key());
      return absl::OkStatus();
    }));
  }
  for (const mvcc::Bucket bucket : kMemberBuckets) {
    // The restore replaces these records, so their damage must not fail it.
    VisitRecords(reader, bucket, [&facts](bolt::Cursor& record) {
      facts.members.emplace(record.key(), record.value());
      return absl::OkStatus();
    }).IgnoreError();
  }
  if (options.bump_revision > 0 || find_latest) {
    RETURN_IF_ERROR(VisitRecords(reader, mvcc::Bucket::kKey, [&facts](bolt::Cursor& record) {
      return facts.NoteRevision(record.key());
    }));
  }
  return facts;
}

// The first pass of the iterator reads no large value.
StatusOr<SourceFacts> ReadFacts(const mvcc::Store& store) {
  SourceFacts facts;
  const std::unique_ptr<mvcc::Iterator> rows = store.NewTwoPassIterator();
  for (; rows->Valid(); rows->Next()) {
    if (rows->bucket() == mvcc::Bucket::kAlarm) facts.alarms.emplace_back(rows->key());
    if (std::ranges::contains(kMemberBuckets, rows->bucket())) {
      facts.members.emplace(rows->key(), rows->value());
    }
    if (rows->bucket() == mvcc::Bucket::kKey) RETURN_IF_ERROR(facts.NoteRevision(rows->key()));
  }
  RETURN_IF_ERROR(rows->status());
  return facts;
}

class Restorer {
 public:
  Restorer(const RestoreOptions& options, const cli::CommandContext& context)
      : options_(options),
        env_(*context.env),
        context_(context),
        log_(*context.err, *context.clock),
        member_dir_(JoinPath(options.data_dir, "member")),
        snap_dir_(JoinPath(member_dir_, "snap")) {}

  // Plans the cluster and checks the directories.
  Status Prepare();
  // Prepares, and then creates the empty bbolt file. From then on, no server mistakes the directory
  // for that of a new member, so this precedes all long work.
  Status Begin();
  // These two write the bbolt file. REQUIRES: Begin has succeeded.
  Status FromSnapshot();
  Status FromStore(const mvcc::Store& store, const WriteProgress& on_progress);
  // Writes the other files.
  Status Finish();

 private:
  struct Source {
    std::function<StatusOr<SourceFacts>()> read_facts;
    std::function<Status(const DatabaseChange& change, File& to)> write;
  };

  Status CheckDirectories();
  cli::ConsoleLog& Log();
  void LogStep(std::string_view message,
               std::source_location where = std::source_location::current());
  Status OpenSnapshot();
  Status Write(const Source& source);
  StatusOr<DatabaseChange> PlanChange(const SourceFacts& facts);
  Status PlanBump(Revision latest, DatabaseChange* change);
  Status KeepBackend();
  Status WriteLog();

  const RestoreOptions& options_;
  Env& env_;
  const cli::CommandContext& context_;
  cli::ConsoleLog log_;
  const std::string member_dir_;
  const std::string snap_dir_;
  RestoredCluster cluster_;
  CreatedPaths created_{env_};
  std::unique_ptr<File> database_;
  std::unique_ptr<File> snapshot_;
  uint64_t snapshot_bytes_ = 0;
  std::optional<Revision> bumped_;
  std::optional<cli::Progress> progress_;
};

Status Restorer::CheckDirectories() {
  ASSIGN_OR_RETURN(const bool has_data_dir, env_.CheckExists(options_.data_dir));
  if (has_data_dir && !IsUnusedDirectory(env_, options_.data_dir, options_.ignored_entry)) {
    return absl::AlreadyExistsError(
        StrCat("data-dir ", GoQuote(options_.data_dir), " not empty or could not be read"));
  }
  ASSIGN_OR_RETURN(const bool has_wal_dir, env_.CheckExists(options_.wal_dir));
  if (!has_wal_dir || IsUnusedDirectory(env_, options_.wal_dir, options_.ignored_entry)) {
    return absl::OkStatus();
  }
  return absl::AlreadyExistsError(StrCat("wal-dir ", GoQuote(options_.wal_dir), " exists"));
}

cli::ConsoleLog& Restorer::Log() {
  if (progress_) progress_->Hide();
  return log_;
}

void Restorer::LogStep(std::string_view message, std::source_location where) {
  Log().Info(message,
             {{"path", options_.snapshot},
              {"wal-dir", options_.wal_dir},
              {"data-dir", options_.data_dir},
              {"snap-dir", snap_dir_},
              {"initial-memory-map-size", options_.initial_memory_map_size}},
             where);
}

Status Restorer::OpenSnapshot() {
  ASSIGN_OR_RETURN(snapshot_, env_.Open(options_.snapshot, OpenMode::kRead));
  ASSIGN_OR_RETURN(const FileInfo info, env_.Stat(options_.snapshot));
  if (info.is_directory) {
    return absl::InternalError(StrCat("read ", options_.snapshot, ": is a directory"));
  }
  // The target volume is the one place that must be writable and large enough anyway.
  ASSIGN_OR_RETURN(snapshot_,
                   ExtractIfArchive(std::move(snapshot_), options_.snapshot,
                                    ClosestExistingDir(env_, options_.data_dir), context_));
  ASSIGN_OR_RETURN(snapshot_bytes_, snapshot_->Size());
  if (snapshot_bytes_ < Sha256::kSize) {
    return absl::InternalError(StrCat("seek ", options_.snapshot, ": invalid argument"));
  }
  return absl::OkStatus();
}

Status Restorer::PlanBump(Revision latest, DatabaseChange* change) {
  const int64_t main = latest.value();
  if (main < 0 || main > kRevisionMax ||
      options_.bump_revision > static_cast<uint64_t>(kRevisionMax - main)) {
    return absl::InvalidArgumentError("--bump-revision would exceed the maximum revision");
  }
  const Revision bumped(main + static_cast<int64_t>(options_.bump_revision));
  bumped_ = bumped;
  Log().Info("bumping latest revision", {{"latest-revision", main},
                                         {"bump-amount", options_.bump_revision},
                                         {"new-latest-revision", bumped.value()}});
  (*change)[std::string(BucketName(mvcc::Bucket::kKey))].rows[mvcc::EncodeRowKey({bumped})] = "";
  Log().Info("marking revision compacted", {{"revision", bumped.value()}});
  (*change)[std::string(BucketName(mvcc::Bucket::kMeta))]
      .rows[std::string(mvcc::kScheduledCompactKey)] = mvcc::EncodeRowKey({bumped});
  return absl::OkStatus();
}

StatusOr<DatabaseChange> Restorer::PlanChange(const SourceFacts& facts) {
  DatabaseChange change;
  // Creates any missing buckets, because a server expects all of them.
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) change[std::string(BucketName(bucket))];
  Log().Info("Trimming membership information from the backend...");
  change[std::string(BucketName(mvcc::Bucket::kMembersRemoved))].clear = true;
  change[std::string(BucketName(mvcc::Bucket::kMembers))] = cluster_.member_rows;
  auto& meta = change[std::string(BucketName(mvcc::Bucket::kMeta))].rows;
  meta[std::string(mvcc::kConsistentIndexKey)] = BigEndian64(cluster_.hard_state.commit.value());
  meta[std::string(mvcc::kTermKey)] = BigEndian64(cluster_.hard_state.term.value());
  if (options_.clear_alarms) {
    change[std::string(BucketName(mvcc::Bucket::kAlarm))].clear = true;
    for (const std::string& alarm : facts.alarms) {
      *context_.err << "Warning: " << backup::ClearedAlarmWarning(alarm) << "\n";
    }
  }
  // The snapshot's term is no evidence to the contrary, because the cluster may have continued.
  if (options_.warn_of_same_id &&
      RepeatsClusterId(cluster_, options_.cluster.initial_cluster_token, facts.members)) {
    *context_.err << "Warning: this restore repeats the former cluster ID, "
                  << HexId(cluster_.cluster)
                  << ", but its Raft term begins again at 1. A running Patroni rejects such a "
                     "cluster as stale. Restore every member with a new --initial-cluster-token, "
                     "or restart those clients.\n";
  }
  if (options_.bump_revision > 0) RETURN_IF_ERROR(PlanBump(facts.latest, &change));
  return change;
}

// The directory is complete without the backend, whose copy from another volume may not fit.
Status Restorer::KeepBackend() {
  const server::DataPaths paths = MemberPaths(options_.data_dir, options_.wal_dir);
  const Index start = cluster_.hard_state.commit;
  server::PrebuiltSource source{.backend = options_.backend, .bump_to = bumped_};
  ASSIGN_OR_RETURN(source.fingerprint, bolt::ReadFileFingerprint(env_, paths.etcd_database()));
  const Status kept = server::CreatePrebuiltBackend(
      env_, paths, {.cluster = cluster_.cluster, .member = cluster_.self}, start, source);
  if (!absl::IsResourceExhausted(kept)) return kept;
  Log().Warn("cannot keep the RocksDB backend; the first start builds it again",
             {{"error", kept.ToString()}});
  return mvcc::RemoveStoreDir(env_, member_dir_, start.value());
}

Status Restorer::WriteLog() {
  const std::string staging = JoinPath(options_.wal_dir, kWalStagingDir);
  RETURN_IF_ERROR(created_.CreatePrivateDir(staging));
  const std::string part = JoinPath(staging, "wal");
  ASSIGN_OR_RETURN(
      const std::unique_ptr<wal::Wal> log,
      wal::Wal::Create(env_, part, {.node = cluster_.self, .cluster = cluster_.cluster}));
  RETURN_IF_ERROR(log->Save(cluster_.hard_state, cluster_.entries));
  RETURN_IF_ERROR(log->SaveSnapshot({.index = cluster_.hard_state.commit,
                                     .term = cluster_.hard_state.term,
                                     .conf_state = cluster_.snapshot.metadata().conf_state()}));
  RETURN_IF_ERROR(log->Close());
  ASSIGN_OR_RETURN(const std::vector<wal::SegmentName> segments, wal::ListSegments(env_, part));
  if (segments.size() != 1) return absl::InvalidArgumentError("--initial-cluster is too large");
  const std::string name = segments.front().ToString();
  const std::string segment = JoinPath(options_.wal_dir, name);
  RETURN_IF_ERROR(env_.Rename(JoinPath(part, name), segment));
  created_.Add(segment);
  RETURN_IF_ERROR(env_.SyncDir(options_.wal_dir));
  RETURN_IF_ERROR(env_.RemoveAll(staging));
  return env_.SyncDir(options_.wal_dir);
}

Status Restorer::Write(const Source& source) {
  const StatusOr<SourceFacts> facts = source.read_facts();
  if (absl::IsDataLoss(facts.status())) {
    return absl::FailedPreconditionError(
        StrCat("failed to open database: ", ToStd(facts.status().message())));
  }
  RETURN_IF_ERROR(facts.status());
  ASSIGN_OR_RETURN(const DatabaseChange change, PlanChange(*facts));
  RETURN_IF_ERROR(source.write(change, *database_));
  RETURN_IF_ERROR(database_->Sync());
  return database_->Close();
}

Status Restorer::Finish() {
  if (!options_.backend.empty()) RETURN_IF_ERROR(KeepBackend());
  for (const server::MemberInfo& member : cluster_.members) {
    Log().Info("added member", {{"cluster-id", HexId(cluster_.cluster)},
                                {"local-member-id", "0"},
                                {"added-peer-id", HexId(member.id)},
                                {"added-peer-peer-urls", member.peer_urls},
                                {"added-peer-is-learner", member.is_learner}});
  }
  RETURN_IF_ERROR(wal::snap::Snapshotter(env_, snap_dir_).SaveSnap(cluster_.snapshot));
  RETURN_IF_ERROR(WriteLog());
  RETURN_IF_ERROR(server::RemoveStaleCopyFiles(env_, options_.data_dir));
  created_.Keep();
  LogStep("restored snapshot");
  return absl::OkStatus();
}

Status Restorer::Prepare() {
  ASSIGN_OR_RETURN(cluster_, PlanRestoredCluster(options_.cluster, *context_.clock));
  return CheckDirectories();
}

Status Restorer::Begin() {
  RETURN_IF_ERROR(Prepare());
  LogStep("restoring snapshot");
  RETURN_IF_ERROR(created_.CreatePrivateDir(member_dir_));
  RETURN_IF_ERROR(created_.EnsureDir(snap_dir_));
  RETURN_IF_ERROR(created_.EnsureDir(ParentDir(options_.wal_dir)));
  ASSIGN_OR_RETURN(database_, env_.Open(JoinPath(snap_dir_, "db"), OpenMode::kCreateNew));
  return env_.SyncDir(snap_dir_);
}

Status Restorer::FromSnapshot() {
  RETURN_IF_ERROR(OpenSnapshot());
  // The file is read to verify its hash, and to write the new file.
  constexpr uint64_t kPasses = 2;
  progress_.emplace(context_, "restoring " + options_.snapshot, snapshot_bytes_ * kPasses);
  const std::unique_ptr<File> watched = cli::WatchReads(*snapshot_, *progress_);
  if (!options_.skip_hash_check)
    RETURN_IF_ERROR(mvcc::boltfile::CheckSnapshotSum(*watched, snapshot_bytes_));
  const auto read_facts = [&] {
    const bool warn = options_.warn_of_age && bolt::IsLengthWithoutHash(snapshot_bytes_);
    StatusOr<SourceFacts> facts = ReadFacts(*watched, options_, warn);
    if (facts.ok() && warn) {
      progress_->Hide();
      *context_.err << "Warning: " << options_.snapshot << " ends at revision "
                    << std::max(facts->latest, Revision(1)).value()
                    << ". If it is a copy of member/snap/db, it can be much older than its member. "
                       "On the stopped member's whole directory, `kvorumutl snapshot save` "
                       "also saves the later writes.\n";
    }
    return facts;
  };
  return Write({.read_facts = read_facts, .write = [&](const DatabaseChange& change, File& to) {
                  return RewriteDatabase(*watched, change, to);
                }});
}

Status Restorer::FromStore(const mvcc::Store& store, const WriteProgress& on_progress) {
  return Write(
      {.read_facts = [&] { return ReadFacts(store); },
       .write = [&](const DatabaseChange& change,
                    File& to) { return WriteStoreAsDatabase(store, change, to, on_progress); }});
}

}  // namespace

Status CheckRestoreOptions(const RestoreOptions& options, const cli::CommandContext& context) {
  if (options.bump_revision > static_cast<uint64_t>(kRevisionMax)) {
    return absl::InvalidArgumentError("--bump-revision would exceed the maximum revision");
  }
  return WithGoErrorText(Restorer(options, context).Prepare());
}

Status Restore(const RestoreOptions& options, const cli::CommandContext& context) {
  Restorer restorer(options, context);
  RETURN_IF_ERROR(WithGoErrorText(restorer.Begin()));
  RETURN_IF_ERROR(WithGoErrorText(restorer.FromSnapshot()));
  return WithGoErrorText(restorer.Finish());
}

Status RestoreFromStore(const RestoreOptions& options, const StoreBuilder& build,
                        const cli::CommandContext& context, const WriteProgress& on_progress) {
  Restorer restorer(options, context);
  RETURN_IF_ERROR(WithGoErrorText(restorer.Begin()));
  RETURN_IF_ERROR(build([&](const mvcc::Store& store) {
    return WithGoErrorText(restorer.FromStore(store, on_progress));
  }));
  return WithGoErrorText(restorer.Finish());
}

}  // namespace kvorum::utl
