#include "utl/restore.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/durable_dirs.h"
#include "base/go_quote.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "mvcc/backend/schema.h"
#include "mvcc/boltfile/reader.h"
#include "mvcc/revision.h"
#include "utl/database_file.h"
#include "utl/progress.h"
#include "utl/snapshot_sum.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

// The log's directory until it is whole.
constexpr std::string_view kLogPartSuffix = ".part";
// The largest revision accepted, which leaves room to count on.
constexpr int64_t kRevisionMax = int64_t{1} << 62;

std::string BigEndian(uint64_t number) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  return bytes;
}

class Restorer {
 public:
  Restorer(const RestoreOptions& options, const Surroundings& around)
      : options_(options),
        env_(*around.env),
        around_(around),
        log_(*around.err, *around.clock),
        data_dir_existed_(around.env->Exists(options.data_dir)),
        member_dir_(JoinPath(options.data_dir, "member")),
        snap_dir_(JoinPath(member_dir_, "snap")) {}

  Status Run();

 private:
  Status CheckDirectories();
  ConsoleLog& Log();
  void LogStep(std::string_view message, const log::Location& where = log::Location::Current());
  Status OpenSnapshot();
  Status Write(File& snapshot);
  StatusOr<DatabaseChange> PlanChange(File& snapshot);
  Status PlanBump(const bolt::Reader& reader, DatabaseChange* change);
  Status WriteDatabase(File& snapshot, const DatabaseChange& change);
  Status WriteLog();
  void Remove();

  const RestoreOptions& options_;
  Env& env_;
  const Surroundings& around_;
  ConsoleLog log_;
  const bool data_dir_existed_;
  const std::string member_dir_;
  const std::string snap_dir_;
  RestoredCluster cluster_;
  std::unique_ptr<File> snapshot_;
  uint64_t snapshot_bytes_ = 0;
  std::optional<Progress> progress_;
};

Status Restorer::CheckDirectories() {
  if (data_dir_existed_) {
    const StatusOr<std::vector<std::string>> names = env_.List(options_.data_dir);
    if (!names.ok() || !names->empty()) {
      return absl::AlreadyExistsError(
          StrCat("data-dir ", GoQuote(options_.data_dir), " not empty or could not be read"));
    }
  }
  if (!env_.Exists(options_.wal_dir)) return absl::OkStatus();
  return absl::AlreadyExistsError(StrCat("wal-dir ", GoQuote(options_.wal_dir), " exists"));
}

ConsoleLog& Restorer::Log() {
  if (progress_) progress_->Hide();
  return log_;
}

void Restorer::LogStep(std::string_view message, const log::Location& where) {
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
  ASSIGN_OR_RETURN(snapshot_bytes_, snapshot_->Size());
  if (snapshot_bytes_ < Sha256::kSize) {
    return absl::InternalError(StrCat("seek ", options_.snapshot, ": invalid argument"));
  }
  return absl::OkStatus();
}

Status Restorer::PlanBump(const bolt::Reader& reader, DatabaseChange* change) {
  mvcc::RowRevision latest;
  const std::string bucket(BucketName(mvcc::Bucket::kKey));
  if (const bolt::BucketInfo* const info = reader.FindBucket(bucket)) {
    bolt::Cursor row = reader.NewCursor(*info);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      const std::optional<mvcc::RowKey> key = mvcc::ParseRowKey(row.key());
      if (!key) return absl::DataLossError("damaged row in bucket key");
      latest = std::max(latest, key->revision);
    }
    RETURN_IF_ERROR(row.status());
  }
  const int64_t main = latest.main.value();
  if (main < 0 || main > kRevisionMax ||
      options_.bump_revision > static_cast<uint64_t>(kRevisionMax - main)) {
    return absl::InvalidArgumentError("--bump-revision leads beyond the last possible revision");
  }
  const Revision bumped(main + static_cast<int64_t>(options_.bump_revision));
  Log().Info("bumping latest revision", {{"latest-revision", main},
                                         {"bump-amount", options_.bump_revision},
                                         {"new-latest-revision", bumped.value()}});
  (*change)[bucket].rows[mvcc::EncodeRowKey({bumped})] = "";
  Log().Info("marking revision compacted", {{"revision", bumped.value()}});
  (*change)[std::string(BucketName(mvcc::Bucket::kMeta))]
      .rows[std::string(mvcc::kScheduledCompactKey)] = mvcc::EncodeRowKey({bumped});
  return absl::OkStatus();
}

StatusOr<DatabaseChange> Restorer::PlanChange(File& snapshot) {
  ASSIGN_OR_RETURN(const bolt::Reader reader, bolt::Reader::Open(snapshot));
  DatabaseChange change;
  // A server expects all of them.
  for (const mvcc::Bucket bucket : mvcc::kEtcdBuckets) change[std::string(BucketName(bucket))];
  Log().Info("Trimming membership information from the backend...");
  change[std::string(BucketName(mvcc::Bucket::kMembersRemoved))].clear = true;
  change[std::string(BucketName(mvcc::Bucket::kMembers))] = cluster_.member_rows;
  auto& meta = change[std::string(BucketName(mvcc::Bucket::kMeta))].rows;
  meta[std::string(mvcc::kConsistentIndexKey)] = BigEndian(cluster_.hard_state.commit.value());
  meta[std::string(mvcc::kTermKey)] = BigEndian(cluster_.hard_state.term.value());
  if (options_.bump_revision > 0) RETURN_IF_ERROR(PlanBump(reader, &change));
  return change;
}

Status Restorer::WriteDatabase(File& snapshot, const DatabaseChange& change) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> database,
                   env_.Open(JoinPath(snap_dir_, "db"), OpenMode::kCreateNew));
  // From here on nobody takes the directory for a new member's.
  RETURN_IF_ERROR(env_.SyncDir(snap_dir_));
  RETURN_IF_ERROR(RewriteDatabase(snapshot, change, *database));
  RETURN_IF_ERROR(database->Sync());
  return database->Close();
}

Status Restorer::WriteLog() {
  const std::string part = StrCat(options_.wal_dir, kLogPartSuffix);
  RETURN_IF_ERROR(env_.RemoveAll(part));  // of a restore that was killed
  ASSIGN_OR_RETURN(
      const std::unique_ptr<wal::Wal> log,
      wal::Wal::Create(env_, part, {.node = cluster_.self, .cluster = cluster_.cluster}));
  RETURN_IF_ERROR(log->Save(cluster_.hard_state, cluster_.entries));
  RETURN_IF_ERROR(log->SaveSnapshot({.index = cluster_.hard_state.commit,
                                     .term = cluster_.hard_state.term,
                                     .conf_state = cluster_.snapshot.metadata().conf_state()}));
  RETURN_IF_ERROR(log->Close());
  RETURN_IF_ERROR(env_.Rename(part, options_.wal_dir));
  return env_.SyncDir(ParentDir(options_.wal_dir));
}

Status Restorer::Write(File& snapshot) {
  absl::Cleanup remove = [this] { Remove(); };
  RETURN_IF_ERROR(CreateDurableDirs(env_, snap_dir_));
  RETURN_IF_ERROR(CreateDurableDirs(env_, ParentDir(options_.wal_dir)));
  StatusOr<DatabaseChange> change = PlanChange(snapshot);
  if (absl::IsDataLoss(change.status())) {
    return absl::FailedPreconditionError(
        StrCat("failed to open database: ", ToStd(change.status().message())));
  }
  RETURN_IF_ERROR(change.status());
  RETURN_IF_ERROR(WriteDatabase(snapshot, *change));
  for (const server::MemberInfo& member : cluster_.members) {
    Log().Info("added member", {{"cluster-id", HexId(cluster_.cluster)},
                                {"local-member-id", "0"},
                                {"added-peer-id", HexId(member.id)},
                                {"added-peer-peer-urls", member.peer_urls},
                                {"added-peer-is-learner", member.is_learner}});
  }
  RETURN_IF_ERROR(wal::snap::Snapshotter(env_, snap_dir_).SaveSnap(cluster_.snapshot));
  RETURN_IF_ERROR(WriteLog());
  std::move(remove).Cancel();
  return absl::OkStatus();
}

// Errors of this are not worth more than the one that led here.
void Restorer::Remove() {
  const std::string part = StrCat(options_.wal_dir, kLogPartSuffix);
  (void)env_.RemoveAll(StrCat(part, ".tmp"));
  (void)env_.RemoveAll(part);
  (void)env_.RemoveAll(options_.wal_dir);
  (void)env_.RemoveAll(member_dir_);
  if (!data_dir_existed_) (void)env_.RemoveAll(options_.data_dir);
}

Status Restorer::Run() {
  ASSIGN_OR_RETURN(cluster_, PlanRestoredCluster(options_.cluster, *around_.clock));
  RETURN_IF_ERROR(CheckDirectories());
  LogStep("restoring snapshot");
  RETURN_IF_ERROR(OpenSnapshot());
  // How often the file is read: for its checksum, to size the new one, to write it.
  constexpr uint64_t kPasses = 3;
  progress_.emplace(around_, "restoring " + options_.snapshot, snapshot_bytes_ * kPasses);
  const std::unique_ptr<File> watched = WatchReads(*snapshot_, *progress_);
  if (!options_.skip_hash_check) RETURN_IF_ERROR(CheckSnapshotSum(*watched, snapshot_bytes_));
  RETURN_IF_ERROR(Write(*watched));
  LogStep("restored snapshot");
  return absl::OkStatus();
}

}  // namespace

Status Restore(const RestoreOptions& options, const Surroundings& around) {
  return AsGoSays(Restorer(options, around).Run());
}

}  // namespace kvorum::utl
