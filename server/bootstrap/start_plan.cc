#include "server/bootstrap/start_plan.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/bootstrap/next_step.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/exit_on_corruption.h"
#include "server/takeover/etcd_directory.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

constexpr char kAnotherBackendDirectory[] =
    "there is another backend directory, which STORE may have to name instead";

template <typename... Parts>
Status Mismatch(const Parts&... parts) {
  return absl::FailedPreconditionError(StrCat(parts...));
}

class StartPlanner {
 public:
  StartPlanner(const DirectoryFacts& facts, const Config& config)
      : facts_(facts), config_(config) {}

  StartPlan Run() && {
    Status refusal = Decide();
    if (refusal.ok()) return std::move(plan_);
    refusal = WithNextStep(refusal, paths_);
    if (!plan_.etcd_only) refusal = Advise(refusal, RecoverySteps(paths_));
    return {.refusal = refusal, .etcd_only = plan_.etcd_only};
  }

 private:
  using Origin = DatabaseFacts::Origin;
  using Choice = StatusOr<StartAction>;

  Status Decide() {
    RETURN_IF_ERROR(facts_.error);
    ASSIGN_OR_RETURN(plan_.action, wal_ ? Choose() : ChooseWithoutWal());
    return wal_ ? DisposeOfUnusedParts() : absl::OkStatus();
  }

  // The WAL is created before any backend, so no interrupted first start leaves one. An empty
  // directory may be a mount point or a symbolic link that the operator has prepared.
  Choice ChooseWithoutWal() const {
    if (!backend_ && !database_ &&
        std::ranges::all_of(facts_.other_stores, &StoreDirFacts::empty)) {
      return StartAction::kCreate;
    }
    return Advise(
        Mismatch(paths_.member, " holds a database, but there is no WAL segment (*.wal) in ",
                 paths_.wal, ", and a member cannot start without its Raft vote and entries"),
        StrCat("Check --wal-dir and that its volume is mounted. ", kRestoreCutShort,
               ". Otherwise the WAL is lost. ", RecoverySteps(paths_)));
  }

  Choice Choose() {
    RETURN_IF_ERROR(CheckNotStaleCopy());
    plan_.finishes_wal = IsUnfinished() && !database_ && !config_.external_bootstrap;
    const bool foreign = HasDatabase(Origin::kForeign);
    if (wal_->is_restored() && database_ && (foreign || !backend_)) return Import();
    // The member's own file may be far behind, and then says nothing about the directory.
    const bool outdated = HasDatabase(Origin::kOwn) && database_->applied &&
                          database_->applied->index < wal_->start.index;
    if (database_ && !outdated && !backend_ && !database_->unsupported.ok()) {
      plan_.etcd_only = absl::IsFailedPrecondition(database_->unsupported) &&
                        (database_->defect.ok() || received_);
      return database_->unsupported;
    }
    if (foreign && !ReceivedReplacesDatabase()) return backend_ ? ReplaceBackend() : TakeOver();
    if (backend_) return backend_->applied.ok() ? UseBackend() : RepairBackend();
    if (received_) return Install();
    if (database_ && !outdated) return TakeOver();
    if (wal_->start.index > Index(0)) {
      return Mismatch(
          "database of the backend is missing: none of ", JoinPath(paths_.member, "STORE"), ", ",
          outdated ? "a current " : "", paths_.etcd_database(), " and ", ExpectedSnapshot(),
          " exists, and the WAL in ", paths_.wal, " begins only after entry ",
          wal_->start.index.value(),
          ". If only STORE is lost, recreate it with the name of the store-<n> directory");
    }
    return plan_.finishes_wal ? StartAction::kCreate : StartAction::kReplay;
  }

  bool HasDatabase(Origin origin) const { return database_ && database_->origin == origin; }
  bool ReceivedIsAfter(raft::EntryId state) const {
    return received_ && received_->index > state.index;
  }
  // etcd would also replace snap/db with a newer snapshot that it has yet to install.
  bool ReceivedReplacesDatabase() const {
    return database_->applied && ReceivedIsAfter(*database_->applied) && !received_->missing &&
           (!backend_ || !backend_->applied.ok() || ReceivedIsAfter(*backend_->applied));
  }
  // Returns true if a crash has left the WAL without the hard state that commits the founders, who
  // would then never campaign. For a joining member, an empty WAL is normal.
  bool IsUnfinished() const {
    return config_.initial_cluster_state != "existing" && wal_->founders &&
           wal_->hard_state.empty();
  }
  std::string ExpectedSnapshot() const {
    return JoinPath(paths_.snap, wal::snap::SnapDbName(wal_->start.index));
  }

  Status CheckNotStaleCopy() const {
    const std::optional<std::string>& evidence = facts_.stale_copy_evidence;
    if (!evidence || PrecedesFirstElection(wal_->last.term)) return absl::OkStatus();
    return MarkOlderCopy(Advise(
        Mismatch(paths_.member, " was replaced by an older copy, as after a failed `kubeadm ",
                 "upgrade`, and may lack acknowledged writes: ", *evidence,
                 " is from a later run of this member"),
        StrCat("If the other members have a quorum, replace this member. Otherwise restore a ",
               "newer backup, or delete ", *evidence, " to continue without those writes (see ",
               "docs/kubeadm.md#a-failed-upgrade)")));
  }

  Choice Import() const {
    RETURN_IF_ERROR(database_->defect);
    if (backend_ && database_->applied->index != wal_->start.index) return PartialRestore();
    return StartAction::kImport;
  }

  Status PartialRestore() const {
    return Advise(Mismatch("the WAL in ", paths_.wal, " is from a snapshot restore, but ",
                           paths_.etcd_database(), " is missing or is not from that restore"),
                  StrCat("Check --data-dir and --wal-dir. ", kRestoreCutShort));
  }

  Choice TakeOver() {
    RETURN_IF_ERROR(database_->defect);
    if (IsUnfinished() && wal_->last.index == Index(0)) {
      return Advise(Mismatch("found the database ", paths_.etcd_database(),
                             ", but no entries in the WAL in ", paths_.wal),
                    kRestoreCutShort);
    }
    // Only a restore has data at a founder's entry. The old entries, including those that it was to
    // undo, would be applied to it. Without a backend, etcd may have just started on this restore.
    if (HasDatabase(Origin::kForeign) && database_->applied->term == Term(1) &&
        !PrecedesFirstElection(wal_->last.term) && (backend_ || wal_->start.index == Index(0))) {
      return Advise(
          Mismatch("cannot import ", paths_.etcd_database(),
                   ": it is from a snapshot restore, but the WAL in ", paths_.wal, " is not"),
          "Check --wal-dir, or move all of its old segments away and copy the restored WAL");
    }
    const std::optional<TakeoverPlan>& takeover = database_->takeover;
    if (!takeover || takeover->obstacles.empty()) return StartAction::kTakeOver;
    plan_.etcd_only = true;
    return Mismatch(
        "cannot migrate the etcd data directory ", paths_.data,
        ", which was not modified: ", absl::StrJoin(takeover->obstacles, ". In addition, "));
  }

  // etcd has run here since kvorum did, or an operator has modified or replaced the bbolt file.
  Choice ReplaceBackend() {
    const StatusOr<raft::EntryId>& store = backend_->applied;
    Status unfit = database_->unsupported;
    unfit.Update(database_->defect);
    const std::optional<raft::EntryId>& file = database_->applied;
    if (unfit.ok() && store.ok()) return TakeOver();
    if (unfit.ok()) {
      return Advise(store.status(),
                    StrCat("To continue with ", paths_.etcd_database(),
                           ", which etcd has written, delete ", JoinPath(paths_.member, "STORE")));
    }
    if (!store.ok()) return BackendError();
    return WithContext(unfit,
                       StrCat(paths_.etcd_database(),
                              " was modified after kvorum last ran, and cannot be imported",
                              file ? StrCat(" at index ", file->index.value()) : "",
                              "; to continue with kvorum's RocksDB backend, which is at index ",
                              store->index.value(), ", move the file out of the data directory"));
  }

  Status BackendError() const {
    const Status error = backend_ ? backend_->applied.status() : absl::OkStatus();
    if (!absl::IsFailedPrecondition(error)) return error;
    return Advise(error, StrCat("Check that --data-dir and --wal-dir (", paths_.wal,
                                ") belong to the same member"));
  }

  Choice UseBackend() {
    const raft::EntryId applied = *backend_->applied;
    const Continuation& continuation = backend_->continuation;
    if (ReceivedIsAfter(applied)) return Install();
    if (applied.index >= wal_->start.index) {
      return continuation.ok() ? Choice(StartAction::kOpen) : WalLacksApplied(applied);
    }
    // The entries of a restored WAL do not lead to the restored data.
    if (wal_->is_restored()) return PartialRestore();
    if (!absl::IsNotFound(continuation.status())) RETURN_IF_ERROR(continuation.status());
    const bool only_store = facts_.other_stores.empty();
    if (continuation.ok() && only_store) {
      plan_.missing = *continuation;
      return StartAction::kOpen;
    }
    const Status refusal = Mismatch(
        ExpectedSnapshot(), " does not exist, and ", backend_->description, " has applied entry ",
        applied.index.value(), ", but the WAL in ", paths_.wal, " begins only after entry ",
        wal_->start.index.value(), ": the backend is damaged or is an older copy, and the ",
        "entries in between cannot be replayed, because ",
        continuation.ok() ? kAnotherBackendDirectory : continuation.status().message());
    return only_store ? MarkOlderCopy(refusal) : refusal;
  }

  // A backend flushes only entries that are synced. A WAL without the applied entry has therefore
  // lost entries that the member acknowledged, and the member must not vote with the rest.
  Status WalLacksApplied(raft::EntryId applied) const {
    std::string etcd_text;  // etcd's log message and error, which scripts may search for.
    if (applied.index > wal_->last.index) {
      etcd_text = StrCat(kAheadOfWal, ": adjusted commit index ", applied.index.value(),
                         " exceeds the last WAL entry index ", wal_->last.index.value(), ": ");
    }
    return MarkOlderCopy(Mismatch(
        etcd_text, wal_->end_text, " and lacks entry ", applied.index.value(), " of term ",
        applied.term.value(), ", which ", backend_->description,
        " has applied: the WAL is damaged, has lost its last segment, or is an older copy"));
  }

  // The same holds for an entry in a part of the directory that the start does not use.
  Status CheckWalReaches(Index index, const std::string& path) const {
    if (index <= wal_->last.index) return absl::OkStatus();
    return MarkOlderCopy(
        Advise(Mismatch(wal_->end_text, " and lacks entry ", index.value(), ", which ", path,
                        " has applied: the WAL is damaged or is an older copy"),
               StrCat("If you are returning every member to an older copy, move ", path,
                      " away. Otherwise the WAL is lost. ", RecoverySteps(paths_))));
  }

  Choice RepairBackend() {
    const Status error = BackendError();
    if (absl::IsFailedPrecondition(error)) return error;
    if (received_ && !received_->missing) {
      if (const std::optional<StoreDirFacts>& dir = backend_->dir) {
        // An I/O error that also hides the SST files leaves no proof that the backend is obsolete.
        if (absl::IsInternal(dir->flushed.status())) {
          return absl::IsInternal(error) ? error : dir->flushed.status();
        }
        RETURN_IF_ERROR(CheckWalReaches(dir->flushed.value_or(Index(0)), dir->path));
      }
      return Install();
    }
    const auto& rollback = backend_->rollback;
    if (rollback.ok() && !rollback->has_value()) return error;
    plan_.rollback = rollback.value_or(std::nullopt);
    if (rollback.ok() && ReceivedIsAfter(plan_.rollback->applied)) return Install();
    const Status unsafe = rollback.ok() ? CheckRollback(*plan_.rollback) : rollback.status();
    if (!unsafe.ok()) {
      // An I/O error must not be mistaken for damage.
      return Status(
          absl::IsInternal(unsafe) ? unsafe.code() : error.code(),
          StrCat(error.message(), "; the backend cannot be rebuilt, because ", unsafe.message()));
    }
    plan_.missing = *backend_->continuation;
    return StartAction::kRollBack;
  }

  // An error is a clause that says why the member cannot start from the result of `rollback`.
  Status CheckRollback(const BackendRollback& rollback) const {
    if (rollback.imported && !rollback.store.newest_complete) {
      return Mismatch(
          "it has no complete version, and the WAL may lack the data that it was created with");
    }
    if (!facts_.other_stores.empty()) return Mismatch(kAnotherBackendDirectory);
    return WithContext(backend_->continuation.status(),
                       StrCat("the WAL does not continue its last complete state, at entry ",
                              rollback.applied.index.value()));
  }

  Choice Install() {
    if (!received_->defect.ok()) return WithBackendError(received_->defect, BackendError());
    plan_.missing = received_->missing;
    return StartAction::kInstall;
  }

  Status DisposeOfUnusedParts() {
    const StartAction action = plan_.action;
    const bool uses_database = action == StartAction::kImport || action == StartAction::kTakeOver;
    // The indexes of earlier backends then belong to another history, and prove nothing.
    const bool new_history = wal_->is_restored() || (uses_database && !HasDatabase(Origin::kOwn));
    // Only the installation of a snapshot leaves a complete backend that is obsolete.
    const bool supersedes =
        !new_history && (plan_.uses_backend() || action == StartAction::kInstall);
    for (const StoreDirFacts& dir : facts_.other_stores) {
      const Index flushed = dir.flushed.value_or(Index(0));
      if (!new_history) RETURN_IF_ERROR(CheckWalReaches(flushed, dir.path));
      if (!dir.flushed.ok() ||
          (flushed > Index(0) && !supersedes && !(uses_database && dir.copy_of_database))) {
        plan_.kept_stores.push_back(dir.path);
      }
    }
    if (uses_database && backend_ && backend_->dir)
      plan_.kept_stores.push_back(backend_->dir->path);
    if (!database_) return absl::OkStatus();
    // An own file that is ahead of the WAL would make the next start refuse.
    plan_.adopts_database =
        config_.keep_snap_db && database_->applied &&
        database_->applied->index <= wal_->last.index &&
        (uses_database || HasDatabase(Origin::kImported) || HasDatabase(Origin::kForeign));
    if (uses_database || plan_.adopts_database) return absl::OkStatus();
    // The running member removes its own file once no rollback needs it
    // (versions/snap_db_keeper.h).
    plan_.deletes_database =
        (action == StartAction::kInstall && !config_.keep_snap_db) || !HasDatabase(Origin::kOwn);
    if (!HasDatabase(Origin::kOwn) || !database_->applied) return absl::OkStatus();
    return CheckWalReaches(database_->applied->index, paths_.etcd_database());
  }

  const DirectoryFacts& facts_;
  const Config& config_;
  const DataPaths& paths_ = facts_.paths;
  const std::optional<WalFacts>& wal_ = facts_.wal;
  const std::optional<BackendFacts>& backend_ = facts_.backend;
  const std::optional<ReceivedFacts>& received_ = facts_.received;
  const std::optional<DatabaseFacts>& database_ = facts_.database;
  StartPlan plan_;
};

}  // namespace

std::string_view NameOf(StartAction action) {
  constexpr std::string_view kNames[] = {"create",  "open",   "replay",    "roll-back",
                                         "install", "import", "take-over", "refuse"};
  return kNames[static_cast<int>(action)];
}

StartPlan PlanStart(const DirectoryFacts& facts, const Config& config) {
  return StartPlanner(facts, config).Run();
}

}  // namespace kvorum::server
