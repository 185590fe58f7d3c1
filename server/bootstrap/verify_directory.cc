#include "server/bootstrap/verify_directory.h"

#include <absl/strings/ascii.h>
#include <absl/strings/cord.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "mvcc/backend/store_dir.h"
#include "mvcc/backend/store_version.h"
#include "mvcc/boltfile/import.h"
#include "server/bootstrap/etcd_directory.h"
#include "server/bootstrap/etcd_files.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/bootstrap/restored_directory.h"
#include "server/bootstrap/returned_directory.h"
#include "server/bootstrap/stale_copy.h"
#include "server/exit_on_corruption.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

// A payload that marks a status whose text already ends with a next step.
constexpr char kHasNextStep[] = "kvorum/has-next-step";

constexpr char kAnotherBackendDirectory[] =
    "there is another backend directory, which STORE may have to name instead";

Status Advise(const Status& status, std::string_view next_step) {
  if (status.ok() || status.GetPayload(kHasNextStep)) return status;
  Status advised(status.code(), StrCat(ToStd(status.message()), ". ", next_step));
  advised.SetPayload(kHasNextStep, absl::Cord());
  return advised;
}

std::string RecoverySteps(const DataPaths& paths) {
  const bool own_wal_dir = paths.wal != JoinPath(paths.member, "wal");
  return StrCat("Keep a copy of the data directory and run `kvorumutl check ", paths.data,
                own_wal_dir ? " --wal-dir " + paths.wal : "",
                "`. Then replace this member if the other members have a quorum, or else restore a "
                "backup (see docs/corruption.md)");
}

Status Inconsistent(const std::string& text, const DataPaths& paths) {
  return Advise(absl::FailedPreconditionError(text), RecoverySteps(paths));
}

// Names the backend together with the files that select its contents, since damage to any of them
// can make it look missing or old.
std::string DescribeBackend(Env& env, const DataPaths& paths, const std::string& dir) {
  std::string files = StrCat(JoinPath(paths.member, "STORE"), ", ", JoinPath(dir, "CURRENT"));
  const std::string current = env.ReadFile(JoinPath(dir, "CURRENT")).value_or("");
  const std::string manifest(absl::StripTrailingAsciiWhitespace(current));
  if (manifest.starts_with("MANIFEST-") && manifest.size() < 32 &&
      std::ranges::all_of(manifest, absl::ascii_isgraph)) {
    StrAppend(&files, ", ", JoinPath(dir, manifest));
  }
  return StrCat("the RocksDB backend ", dir, " (defined by ", files, ")");
}

std::string DescribeWalEnd(const wal::Inspection& log) {
  return StrCat("the WAL ends with entry ", log.last_index().value(), " in ", log.last_segment,
                " at offset ", log.end_offset);
}

// REQUIRES: `applied` does not precede the last snapshot record.
bool WalHasApplied(const wal::Inspection& log, raft::EntryId applied) {
  // A database received from the leader need not know the term of its last entry.
  if (applied.index == log.start.index) return true;
  return applied.index <= log.last_index() &&
         log.replay.entries[applied.index - log.start.index - 1].term == applied.term;
}

// A member applies only entries that it has synced. A WAL without the applied entry has therefore
// lost entries that the member acknowledged, and the member must not vote with the rest.
// REQUIRES: `applied` does not precede the last snapshot record.
Status CheckWalHasApplied(const wal::Inspection& log, raft::EntryId applied,
                          const std::string& backend, const DataPaths& paths) {
  if (WalHasApplied(log, applied)) return absl::OkStatus();
  std::string etcd_text;  // etcd's log message and error, which scripts may search for.
  if (applied.index > log.last_index()) {
    etcd_text =
        StrCat("adjusted commit index is ahead of the last WAL entry: ", "adjusted commit index ",
               applied.index.value(), " exceeds the last WAL entry index ",
               log.last_index().value(), ": ");
  }
  return MarkOlderCopy(Inconsistent(
      StrCat(etcd_text, DescribeWalEnd(log), " and lacks entry ", applied.index.value(),
             " of term ", applied.term.value(), ", which ", backend,
             " has applied: the WAL is damaged, has lost its last segment, or is "
             "an older copy"),
      paths));
}

Status CheckNotStaleCopy(Env& env, const DataPaths& paths, const wal::Inspection& log) {
  // Every leader has a term above 1, so this is a new member or a restored snapshot.
  if (log.last_term() <= Term(1)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::optional<std::string> evidence,
                   FindStaleCopyEvidence(env, paths, log.replay.metadata.node));
  if (!evidence) return absl::OkStatus();
  return MarkOlderCopy(Advise(
      absl::FailedPreconditionError(
          StrCat(paths.member, " was replaced by an older copy, as after a failed `kubeadm ",
                 "upgrade`, and may lack acknowledged writes: ", *evidence,
                 " is from a later run of this member")),
      StrCat("If the other members have a quorum, replace this member. Otherwise restore a newer ",
             "backup, or delete ", *evidence, " to continue without those writes (see ",
             "docs/kubeadm-rollback.md)")));
}

class DirectoryVerifier {
 public:
  DirectoryVerifier(Env& env, const DataPaths& paths, const wal::Inspection& log)
      : env_(env),
        paths_(paths),
        log_(log),
        received_{.path = JoinPath(paths.snap, wal::snap::SnapDbName(log.start.index))} {}

  // Makes the same choice among the backend, a received database and snap/db as OpenMemberStore.
  // Returns the backend's applied entry if the start will use the backend.
  StatusOr<std::optional<raft::EntryId>> Run() {
    ASSIGN_OR_RETURN(const auto received, FindReceivedSnapshot(env_, paths_, log_.start.index));
    received_ = received.value_or(received_);
    has_received_ = received && log_.start.index > Index(0);
    ASSIGN_OR_RETURN(has_etcd_database_, env_.CheckExists(paths_.etcd_database()));
    const StatusOr<std::string> dir = mvcc::CurrentStoreDir(env_, paths_.member);
    if (!dir.ok() && !absl::IsNotFound(dir.status())) return dir.status();
    ASSIGN_OR_RETURN(const bool set_aside, IsMoveAsideUnfinished(env_, paths_));
    if (dir.ok() && !set_aside) {
      ASSIGN_OR_RETURN(const std::optional<raft::EntryId> applied, VerifyBackend(*dir));
      if (applied) return applied;
    }
    if (!dir.ok()) RETURN_IF_ERROR(FindEarlierReceivedDatabase(Index(0)));
    if (has_received_) {
      RETURN_IF_ERROR(VerifyReceivedDatabase());
      RETURN_IF_ERROR(VerifyReplacedBackends());
    } else if (has_etcd_database_) {
      RETURN_IF_ERROR(VerifyEtcdDatabase());
    } else {
      RETURN_IF_ERROR(VerifyWalIsComplete());
    }
    return std::nullopt;
  }

  // See DirectoryState::missing. REQUIRES: Run has succeeded.
  const std::optional<wal::RetainedEntries>& missing() const { return missing_; }
  const std::optional<BackendRollback>& rollback() const { return rollback_; }
  bool takes_over() const { return takes_over_; }

 private:
  // Returns nullopt if the received database will replace the backend.
  StatusOr<std::optional<raft::EntryId>> VerifyBackend(const std::string& dir) {
    const std::string backend = DescribeBackend(env_, paths_, dir);
    const StatusOr<raft::EntryId> applied = ReadApplied();
    if (absl::IsFailedPrecondition(applied.status())) {
      return Advise(WithContext(applied.status(), backend),
                    StrCat("Check that --data-dir and --wal-dir (", paths_.wal,
                           ") belong to the same member"));
    }
    backend_error_ = WithContext(applied.status(), "cannot read " + backend);
    if (applied.ok()) {
      readable_backend_ = dir;
      RETURN_IF_ERROR(FindEarlierReceivedDatabase(applied->index));
    } else if (has_received_ && absl::IsInternal(applied.status())) {
      // An I/O error that also hides the SST files leaves no proof that the backend is obsolete.
      if (absl::IsInternal(mvcc::HighestIndexInSstFiles(env_, dir).status())) return backend_error_;
    }
    if (has_received_ && (!applied.ok() || applied->index < log_.start.index)) return std::nullopt;
    if (!applied.ok()) return VerifyUnreadableBackend(dir, backend_error_);
    const StatusOr<bool> replaced = DatabaseReplacesStore(
        env_, paths_, log_.replay.metadata.node, *applied, log_.start, log_.replay.entries);
    // Disk space is for the start to check, after it has removed temporary files.
    takes_over_ = absl::IsResourceExhausted(replaced.status()) || replaced.value_or(false);
    if (takes_over_) return *applied;
    RETURN_IF_ERROR(replaced.status(), DescribeWalEnd(log_));
    RETURN_IF_ERROR(applied->index < log_.start.index
                        ? VerifyOlderBackend(*applied, backend)
                        : CheckWalHasApplied(log_, *applied, backend, paths_));
    return *applied;
  }

  // Sets rollback_ and returns the same as VerifyBackend, or else fails with `unreadable`.
  StatusOr<std::optional<raft::EntryId>> VerifyUnreadableBackend(const std::string& dir,
                                                                 const Status& unreadable) {
    if (!absl::IsDataLoss(unreadable) && !absl::IsNotFound(unreadable)) return unreadable;
    // A bbolt file that etcd has written may be newer than any version of the backend.
    if (has_etcd_database_ && !HasOwnEtcdDatabase(env_, paths_).value_or(false)) return unreadable;
    StatusOr<std::optional<BackendRollback>> plan = PlanBackendRollback(env_, paths_, dir, log_);
    if (plan.ok() && !plan->has_value()) return unreadable;
    const Status continued = plan.ok() ? VerifyRollback(**plan) : plan.status();
    if (!continued.ok()) {
      // An I/O error must not be mistaken for damage.
      return Status(absl::IsInternal(continued) ? continued.code() : unreadable.code(),
                    StrCat(ToStd(unreadable.message()), "; the backend cannot be rebuilt, because ",
                           ToStd(continued.message())));
    }
    rollback_ = *std::move(plan);
    if (has_received_) return std::nullopt;
    return rollback_->applied;
  }

  // Checks that the WAL continues the result of `rollback` or a received snapshot, and sets
  // missing_. An error is a clause that says why it does not.
  Status VerifyRollback(const BackendRollback& rollback) {
    const raft::EntryId applied = rollback.applied;
    RETURN_IF_ERROR(FindEarlierReceivedDatabase(applied.index));
    if (has_received_) return absl::OkStatus();
    if (rollback.imported && !rollback.store.newest_complete) {
      return absl::NotFoundError(
          "it has no complete version, and the WAL may lack the data that it was created with");
    }
    ASSIGN_OR_RETURN(const auto stores, mvcc::ListStoreDirs(env_, paths_.member));
    if (stores.size() != 1) return absl::FailedPreconditionError(kAnotherBackendDirectory);
    const std::string context = StrCat(
        "the WAL does not continue its last complete state, at entry ", applied.index.value());
    if (applied.index >= log_.start.index) {
      if (WalHasApplied(log_, applied)) return absl::OkStatus();
      return absl::NotFoundError(context);
    }
    StatusOr<wal::RetainedEntries> entries =
        wal::FindRetainedEntries(env_, paths_.wal, log_.snapshots, applied.index, applied.term);
    RETURN_IF_ERROR(entries.status(), context);
    missing_ = *std::move(entries);
    return absl::OkStatus();
  }

  // Sets missing_ to the entries between a backend and the last snapshot record.
  Status VerifyOlderBackend(raft::EntryId applied, const std::string& backend) {
    StatusOr<wal::RetainedEntries> entries =
        wal::FindRetainedEntries(env_, paths_.wal, log_.snapshots, applied.index, applied.term);
    if (!entries.ok() && !absl::IsNotFound(entries.status())) return entries.status();
    // The start would delete the other directory, which may be the current backend.
    ASSIGN_OR_RETURN(const auto stores, mvcc::ListStoreDirs(env_, paths_.member));
    if (entries.ok() && stores.size() == 1) {
      missing_ = *std::move(entries);
      return absl::OkStatus();
    }
    const std::string reason =
        entries.ok() ? kAnotherBackendDirectory : std::string(entries.status().message());
    // A follower that was installing a snapshot needs the received database to close the gap.
    const Status refusal = Inconsistent(
        StrCat(received_.path, " does not exist, and ", backend, " has applied entry ",
               applied.index.value(), ", but the WAL in ", paths_.wal, " begins only after entry ",
               log_.start.index.value(), ": the backend is damaged or is an older copy, and the ",
               "entries in between cannot be replayed, because ", reason),
        paths_);
    return stores.size() == 1 ? MarkOlderCopy(refusal) : refusal;
  }

  // The data directory may be a copy from while the member was installing an earlier snapshot than
  // the WAL's last. Selects that file if it is newer than `applied` and the WAL continues it.
  Status FindEarlierReceivedDatabase(Index applied) {
    if (has_received_ || has_etcd_database_) return absl::OkStatus();
    for (const wal::WalSnapshot& record : log_.snapshots) {
      if (record.index <= applied || record.index >= log_.start.index) continue;
      ASSIGN_OR_RETURN(const auto received, FindReceivedSnapshot(env_, paths_, record.index));
      if (!received) continue;
      StatusOr<wal::RetainedEntries> entries =
          wal::FindRetainedEntries(env_, paths_.wal, log_.snapshots, record.index, record.term);
      if (absl::IsNotFound(entries.status())) continue;
      ASSIGN_OR_RETURN(missing_, std::move(entries));
      received_ = *received;
      has_received_ = true;
    }
    return absl::OkStatus();
  }

  StatusOr<raft::EntryId> ReadApplied() {
    const wal::Metadata& owner = log_.replay.metadata;
    ASSIGN_OR_RETURN(
        const std::unique_ptr<mvcc::Backend> backend,
        mvcc::OpenStoreDir({.env = &env_,
                            .member_dir = paths_.member,
                            .identity = {.cluster = owner.cluster, .member = owner.node},
                            .backend = {.read_only = true}}));
    return AppliedTo(*backend);
  }

  // The old backend is removed before the new one is built, so its replacement is verified first.
  Status VerifyReceivedDatabase() {
    const wal::Metadata& owner = log_.replay.metadata;
    const StatusOr<Index> index = VerifyReceivedSnapshot(
        env_, paths_, received_, {.cluster = owner.cluster, .member = owner.node});
    if (!index.ok()) return WithBackendError(index.status(), backend_error_);
    const Index expected = missing_ ? missing_->after.index : log_.start.index;
    if (*index == expected) return absl::OkStatus();
    return Inconsistent(StrCat(received_.path, " has applied entry ", index->value(),
                               ", but its name says ", expected.value()),
                        paths_);
  }

  // The start deletes every backend directory for the received database. If the WAL is an older
  // copy, one that was not opened may hold the only copy of later entries.
  Status VerifyReplacedBackends() {
    ASSIGN_OR_RETURN(const auto stores, mvcc::ListStoreDirs(env_, paths_.member));
    for (const std::string& name : stores) {
      const std::string dir = JoinPath(paths_.member, name);
      if (dir == readable_backend_) continue;
      // The remains of an interrupted build or removal may be unreadable.
      const Index flushed = mvcc::HighestIndexInSstFiles(env_, dir).value_or(Index(0));
      if (flushed <= log_.last_index()) continue;
      return MarkOlderCopy(Inconsistent(
          StrCat(DescribeWalEnd(log_), " and lacks entry ", flushed.value(),
                 ", which the RocksDB backend ", dir, " has applied, so ", received_.path,
                 " cannot replace that backend: the WAL is damaged or is an older copy"),
          paths_));
    }
    return absl::OkStatus();
  }

  Status VerifyEtcdDatabase() {
    const std::string database = paths_.etcd_database();
    ASSIGN_OR_RETURN(const auto restored_members,
                     ReadRestoredMembers(env_, paths_, log_.start, !log_.replay.entries.empty()));
    if (restored_members.empty()) {
      const auto head = mvcc::boltfile::ReadDatabaseSummary(env_, database);
      RETURN_IF_ERROR(head.status(), "cannot read " + database);
      const raft::EntryId applied{.term = head->position.term, .index = head->position.index};
      RETURN_IF_ERROR(PlaceInLog(database, applied, log_.start, log_.replay.entries).status(),
                      DescribeWalEnd(log_));
      ASSIGN_OR_RETURN(const bool own, HasOwnEtcdDatabase(env_, paths_));
      takes_over_ = !own;
    }
    return WithContext(mvcc::boltfile::CheckDatabaseRows(env_, database),
                       "cannot read " + database);
  }

  // Without a backend or a database file, the start rebuilds the state from the WAL alone.
  Status VerifyWalIsComplete() {
    if (log_.start.index == Index(0)) return absl::OkStatus();
    return Inconsistent(
        StrCat("database of the backend is missing: none of ", JoinPath(paths_.member, "STORE"),
               ", ", paths_.etcd_database(), " and ", received_.path, " exists, and the WAL in ",
               paths_.wal, " begins only after entry ", log_.start.index.value(),
               ". If only STORE is lost, recreate it with the name of the store-<n> directory"),
        paths_);
  }

  Env& env_;
  const DataPaths& paths_;
  const wal::Inspection& log_;
  ReceivedSnapshot received_;     // If none exists, it names the bbolt file for messages.
  std::string readable_backend_;  // Empty unless the backend that STORE names could be opened.
  Status backend_error_;          // Why that backend could not be opened.
  bool has_received_ = false;
  bool has_etcd_database_ = false;
  bool takes_over_ = false;
  std::optional<wal::RetainedEntries> missing_;
  std::optional<BackendRollback> rollback_;
};

StatusOr<DirectoryState> VerifyWalAndBackend(Env& env, const DataPaths& paths) {
  const StatusOr<wal::Inspection> log = wal::Inspect(env, paths.wal);
  // These are etcd's texts.
  RETURN_IF_ERROR(log.status(), absl::IsDataLoss(log.status())
                                    ? "failed to read WAL, cannot be repaired"
                                    : "failed to open WAL");
  RETURN_IF_ERROR(CheckNotStaleCopy(env, paths, *log));
  DirectoryVerifier verifier(env, paths, *log);
  ASSIGN_OR_RETURN(const std::optional<raft::EntryId> applied, verifier.Run());
  return DirectoryState{.identity = log->replay.metadata,
                        .start = log->start,
                        .hard_state = log->replay.hard_state,
                        .last_index = log->last_index(),
                        .last_term = log->last_term(),
                        .applied = applied,
                        .torn_tail = log->torn_tail,
                        .missing = verifier.missing(),
                        .rollback = verifier.rollback(),
                        .takes_over = verifier.takes_over()};
}

}  // namespace

StatusOr<DirectoryState> VerifyDataDirectory(Env& env, const DataPaths& paths) {
  StatusOr<DirectoryState> state = VerifyWalAndBackend(env, paths);
  if (state.ok()) return state;
  const Status advised = WithNextStep(state.status(), paths);
  return Advise(advised, RecoverySteps(paths));
}

Status VerifyNoDataWithoutWal(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const bool has_member, env.CheckExists(paths.member));
  if (!has_member) return absl::OkStatus();
  // The WAL is created before any backend, so no interrupted first start leaves one of these.
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  ASSIGN_OR_RETURN(const bool has_store, HasStore(env, paths));
  ASSIGN_OR_RETURN(const auto stores, mvcc::ListStoreDirs(env, paths.member));
  // An empty directory may be a mount point or a symbolic link that the operator has prepared.
  const auto is_empty = [&](const std::string& name) {
    const StatusOr<std::vector<std::string>> files = env.List(JoinPath(paths.member, name));
    return files.ok() && files->empty();
  };
  if (!has_database && !has_store && std::ranges::all_of(stores, is_empty)) return absl::OkStatus();
  return Advise(absl::FailedPreconditionError(StrCat(
                    paths.member, " holds a database, but there is no WAL segment (*.wal) in ",
                    paths.wal, ", and a member cannot start without its Raft vote and entries")),
                StrCat("Check --wal-dir and that its volume is mounted. ", kRestoreCutShort,
                       ". Otherwise the WAL is lost. ", RecoverySteps(paths)));
}

Status WithNextStep(const Status& status, const DataPaths& paths) {
  switch (status.code()) {
    case absl::StatusCode::kDataLoss:
    case absl::StatusCode::kNotFound:
      return Advise(status, RecoverySteps(paths));
    case absl::StatusCode::kInternal:
      return Advise(status,
                    "Check the owner and permissions of this path, and the kernel log for disk "
                    "errors; if the file is damaged, see docs/corruption.md");
    case absl::StatusCode::kResourceExhausted:
      return Advise(status, "Free disk space, or enlarge the volume, and start again");
    default:
      return status;
  }
}

}  // namespace kvorum::server
