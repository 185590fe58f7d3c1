#include "cmd/kvorumutl/commands/migrate.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>

#include "base/bytes.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "cmd/cli/console_log.h"
#include "cmd/kvorumutl/database/database_file.h"
#include "cmd/kvorumutl/database/directory_lock.h"
#include "cmd/kvorumutl/database/log_version.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/boltfile/reader.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

constexpr Release kOldest{.major = 3, .minor = 5};
// The first version that records the storage version. Older ones are recognized by other records.
constexpr Release kFirstWithRow{.major = 3, .minor = 6};
constexpr Release kNewest{.major = 3, .minor = 7};

// The records of the `meta` bucket that identify a database's storage version.
struct VersionRows {
  std::optional<std::string> version;
  uint64_t term = 0;
};

class Migration {
 public:
  Migration(const Release& target, const cli::Invocation& invocation,
            const cli::CommandContext& context)
      : target_(target),
        invocation_(invocation),
        context_(context),
        log_(*context.err, *context.clock),
        place_(FindMemberDatabase(invocation.flags.Text("data-dir"), context)) {}

  Status Run();

 private:
  bool HasDatabaseForEtcd() const;
  Status RunOnOurs();
  StatusOr<VersionRows> ReadRows();
  StatusOr<Release> Detect(const VersionRows& rows);
  StatusOr<std::optional<Release>> ReadLogRelease();
  // Returns the versions after `current` on the way to the target, or an error for an unknown step.
  StatusOr<std::vector<Release>> Plan(const Release& current);
  Status Check(const Release& current);
  Status Write();

  const Release target_;
  const cli::Invocation& invocation_;
  const cli::CommandContext& context_;
  cli::ConsoleLog log_;
  const MemberDatabase place_;
};

Status Migration::RunOnOurs() {
  const StatusOr<DirectoryLock> lock =
      LockForReading(*context_.env, MemberPaths(invocation_.flags.Text("data-dir")),
                     invocation_.flags.Time("timeout"));
  if (absl::IsFailedPrecondition(lock.status())) {
    return absl::FailedPreconditionError("failed to open database: timeout");
  }
  RETURN_IF_ERROR(lock.status());
  ASSIGN_OR_RETURN(const std::string directory,
                   mvcc::CurrentStoreDir(*context_.env, place_.member_dir));
  ASSIGN_OR_RETURN(
      const auto backend,
      mvcc::OpenBackend({.env = context_.env, .directory = directory, .read_only = true}));
  ASSIGN_OR_RETURN(const std::optional<std::string> version,
                   backend->Get(mvcc::Bucket::kMeta, mvcc::kStorageVersionKey));
  const std::optional<Release> current = ParseRelease(version.value_or(""));
  if (current == target_) {
    log_.Info("storage version up-to-date", {{"storage-version", target_.minor_text()}});
    return absl::OkStatus();
  }
  return absl::UnimplementedError(
      StrCat("the database in ", place_.member_dir,
             " is a kvorum RocksDB backend, which etcd cannot open: start kvorum on this directory "
             "with --snap-db-on-stop, stop it once it serves, and try again"));
}

StatusOr<VersionRows> Migration::ReadRows() {
  const StatusOr<DatabaseFile> database =
      OpenDatabase(place_.database, FileLock::Kind::kExclusive, invocation_, context_);
  const auto failed = [](const Status& status) {
    return absl::FailedPreconditionError(
        StrCat("failed to open database: ", ToStd(WithGoErrorText(status).message())));
  };
  if (!database.ok()) return failed(database.status());
  const StatusOr<bolt::Reader> reader = bolt::Reader::Open(*database->file);
  if (!reader.ok()) return failed(reader.status());
  VersionRows rows;
  const bolt::BucketInfo* const meta = reader->FindBucket(BucketName(mvcc::Bucket::kMeta));
  if (meta == nullptr) return rows;
  bolt::Cursor row = reader->NewCursor(*meta);
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    if (row.key() == mvcc::kStorageVersionKey) rows.version = std::string(row.value());
    if (row.key() == mvcc::kTermKey && row.value().size() == sizeof(uint64_t)) {
      rows.term = ReadBigEndian64(row.value());
    }
  }
  RETURN_IF_ERROR(row.status());
  return rows;
}

StatusOr<Release> Migration::Detect(const VersionRows& rows) {
  if (rows.version) {
    if (const std::optional<Release> release = ParseRelease(*rows.version)) return *release;
  }
  if (rows.term > 0) return kOldest;
  log_.Error(
      "failed to detect storage version. Please make sure you are using data dir from etcd v3.5 "
      "and older");
  return absl::InvalidArgumentError("missing term information");
}

StatusOr<std::optional<Release>> Migration::ReadLogRelease() {
  const StatusOr<std::vector<wal::WalSnapshot>> records =
      wal::ValidSnapshotEntries(*context_.env, place_.wal_dir);
  RETURN_IF_ERROR(WithGoErrorText(records.status()), "failed to get the lastest snapshot");
  const StatusOr<wal::Replay> log =
      wal::ReadLog(*context_.env, place_.wal_dir, wal::FurthestSnapshot(*records));
  RETURN_IF_ERROR(WithGoErrorText(log.status()), "failed to read wal");
  return MinimalRelease(log->entries);
}

StatusOr<std::vector<Release>> Migration::Plan(const Release& current) {
  const auto refuse = [](const std::string& why) {
    return absl::InvalidArgumentError(StrCat("cannot create migration plan: ", why));
  };
  if (current.major != target_.major) {
    log_.Error("Changing major storage version is not supported",
               {{"storage-version", current.text()}, {"target-storage-version", target_.text()}});
    return refuse("changing major storage version is not supported");
  }
  std::vector<Release> steps;
  for (Release at{.major = current.major, .minor = current.minor}; at.minor != target_.minor;) {
    const bool up = at.minor < target_.minor;
    // A step's changes are listed under the newer of its two versions.
    const Release newer{.major = at.major, .minor = up ? at.minor + 1 : at.minor};
    if (newer < kFirstWithRow || newer > kNewest) {
      return refuse(StrCat("version ", GoQuote(newer.text()), " is not supported"));
    }
    at.minor += up ? 1 : -1;
    steps.push_back(at);
  }
  return steps;
}

Status Migration::Check(const Release& current) {
  StatusOr<std::optional<Release>> needed = ReadLogRelease();
  if (!needed.ok()) {
    log_.Error("Failed to finalize config", {{"error", needed.status()}});
    return needed.status();
  }
  const StatusOr<std::vector<Release>> steps = Plan(current);
  Status status = steps.status();
  if (status.ok() && target_ < current && *needed && target_ < **needed) {
    status = absl::InvalidArgumentError(
        StrCat("cannot downgrade storage, WAL contains newer entries, as the target version (",
               target_.text(), ") is lower than the version (", (*needed)->text(),
               ") detected from WAL logs"));
  }
  if (!status.ok()) {
    if (!invocation_.flags.Bool("force")) return status;
    log_.Info("normal migrate failed, trying with force", {{"error", status}});
    RETURN_IF_ERROR(Write());
    if (target_ < kFirstWithRow) {
      log_.Warn("forcefully cleared storage version");
    } else {
      log_.Warn("forcefully set storage version", {{"storage-version", target_.minor_text()}});
    }
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Write());
  for (const Release& step : *steps) {
    log_.Info("updated storage version", {{"new-storage-version", step.text()}});
  }
  return absl::OkStatus();
}

Status Migration::Write() {
  std::optional<std::string> row;
  if (target_ >= kFirstWithRow) row = target_.text();
  DatabaseChange change;
  change[std::string(BucketName(mvcc::Bucket::kMeta))].rows[std::string(mvcc::kStorageVersionKey)] =
      row;
  return ReplaceDatabase(place_.database, change, "migrating " + place_.database, invocation_,
                         context_);
}

// Returns false if there is no bbolt file, or if the WAL has left that of --keep-snap-db behind.
bool Migration::HasDatabaseForEtcd() const {
  const auto file = bolt::ReadDatabaseSummary(*context_.env, place_.database);
  const auto records = wal::ValidSnapshotEntries(*context_.env, place_.wal_dir);
  if (!file.ok() || !records.ok()) return context_.env->Exists(place_.database);
  return file->position.index >= wal::FurthestSnapshot(*records).index;
}

Status Migration::Run() {
  if (place_.ours && !HasDatabaseForEtcd()) return RunOnOurs();
  RETURN_IF_ERROR(CheckExists(place_.database, context_));
  ASSIGN_OR_RETURN(const VersionRows rows, ReadRows());
  ASSIGN_OR_RETURN(const Release current, Detect(rows));
  if (current == target_) {
    log_.Info("storage version up-to-date", {{"storage-version", current.minor_text()}});
    return absl::OkStatus();
  }
  return Check(current);
}

// Parses a target version such as "3.6".
StatusOr<Release> ParseTarget(const std::string& text) {
  if (std::ranges::count(text, '.') != 1) {
    return absl::InvalidArgumentError(
        StrCat("wrong target version format, expected \"X.Y\", got ", GoQuote(text)));
  }
  const std::optional<Release> target = ParseRelease(text);
  if (!target) {
    const std::vector<std::string> parts = absl::StrSplit(text, '.');
    const bool first = ParseRelease(parts[0] + ".0").has_value();
    return absl::InvalidArgumentError(
        StrCat("failed to parse target version: strconv.ParseInt: parsing ",
               GoQuote(parts[first ? 1 : 0]), ": invalid syntax"));
  }
  if (*target >= kOldest) return *target;
  return absl::InvalidArgumentError(
      StrCat("target version ", GoQuote(target->minor_text()), " not supported. Minimal \"3.5\""));
}

cli::Ending RunMigrate(const cli::Invocation& invocation, const cli::CommandContext& context) {
  const StatusOr<Release> target = ParseTarget(invocation.flags.Text("target-version"));
  if (!target.ok()) return cli::ErrorEnding(target.status(), cli::kExitBadArgs);
  const Status status = WithGoErrorText(Migration(*target, invocation, context).Run());
  if (status.ok()) return {};
  return cli::ErrorEnding(status,
                          absl::IsFailedPrecondition(status) ? cli::kExitPanic : cli::kExitError);
}

}  // namespace

cli::Command MigrateCommand() {
  return {.name = "migrate",
          .use = "migrate",
          .summary =
              "Migrates schema of etcd data dir files to make them compatible with "
              "different etcd version",
          .examples = {"--data-dir /var/lib/etcd --target-version 3.6"},
          .flags = {{.name = "data-dir",
                     .help = "Path to the etcd data dir",
                     .required = true,
                     .directory = true},
                    {.name = "force",
                     .kind = cli::FlagKind::kBool,
                     .initial = "false",
                     .help = "Ignore migration failure and forcefully override storage version. "
                             "Not recommended."},
                    {.name = "target-version",
                     .help = "Target etcd version to migrate contents of data dir. Minimal value "
                             "3.5. Format \"X.Y\" for example 3.6.",
                     .required = true}},
          .run = RunMigrate};
}

}  // namespace kvorum::utl
