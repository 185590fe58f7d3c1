#include "cmd/kvorumutl/database/export_source.h"

#include <absl/strings/strip.h>

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/bad_sector_env.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "cmd/kvorumutl/database/salvage_wal.h"
#include "cmd/kvorumutl/database/wal_contents.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/directory/version_view.h"
#include "mvcc/boltfile/import.h"
#include "server/bootstrap/next_step.h"
#include "server/bootstrap/start_plan.h"
#include "server/membership/membership.h"
#include "server/takeover/etcd_files.h"
#include "wal/segment.h"

namespace kvorum::utl {
namespace {

// The start replaces the backend before it waits for a quorum.
constexpr char kStopOnceReplaced[] =
    "stop it once it serves or, without a quorum, once it logs \"kvstore restored\"";

Status SupersededByEtcd(const server::DataPaths& paths) {
  return absl::FailedPreconditionError(StrCat(
      "etcd or its tools have changed ", paths.etcd_database(),
      " since kvorum last ran, so kvorum's backend is out of date. etcd can run on ", paths.data,
      " as it is. To continue with kvorum's tools, start kvorum there, and ", kStopOnceReplaced,
      ". To use that file as a snapshot, restore it with --skip-hash-check"));
}

// Fails if startup would replace the backend with member/snap/db or with a received snapshot.
Status CheckBackendIsCurrent(const server::DirectoryFacts& facts, const server::StartPlan& plan,
                             const mvcc::CommitPosition& applied, const WalContents& wal) {
  const server::DataPaths& paths = facts.paths;
  if (facts.database && facts.database->origin == server::DatabaseFacts::Origin::kForeign &&
      plan.action != server::StartAction::kInstall) {
    return plan.refusal.ok() || plan.etcd_only ? SupersededByEtcd(paths) : plan.refusal;
  }
  if (applied.index >= wal.start.index || plan.uses_backend()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      StrCat("the backend in ", paths.member, " is out of date: it ends at index ",
             applied.index.value(), ", but the WAL begins after index ", wal.start.index.value(),
             ". A start installs a received snapshot or reports what is missing, so start kvorum "
             "there, and ",
             kStopOnceReplaced,
             ". To save only the backend, run `kvorumutl snapshot save` with "
             "an empty directory as --wal-dir"));
}

// A forgotten --wal-dir must not be mistaken for a lost WAL.
Status CheckWalDirIsReadable(Env& env, const server::DataPaths& paths) {
  const Status listed = env.List(paths.wal).status();
  if (listed.ok()) return listed;
  return Status(listed.code(),
                StrCat("cannot read the WAL directory: ", ToStd(listed.message()),
                       ". Pass the member's --wal-dir or, if the WAL is lost, an empty directory"));
}

StatusOr<DirectoryLock> LockSource(Env& env, const server::DataPaths& paths, Duration timeout) {
  StatusOr<DirectoryLock> lock = LockForReading(env, paths, timeout);
  if (absl::IsFailedPrecondition(lock.status())) {
    return WithContext(lock.status(), "failed to open database: timeout");
  }
  RETURN_IF_ERROR(lock.status());
  if (absl::IsNotFound(mvcc::CurrentStoreDir(env, paths.member).status())) {
    return absl::NotFoundError(StrCat("no kvorum backend found in ", paths.member));
  }
  return lock;
}

// Returns the rollback after which startup would continue with the backend, or null.
const server::BackendRollback* RollbackOf(const server::StartPlan& plan) {
  return plan.action == server::StartAction::kRollBack ? &*plan.rollback : nullptr;
}

std::string DescribeIncomplete(const server::BackendRollback& rollback) {
  return StrCat("the RocksDB backend is incomplete: ", rollback.store.cause);
}

// Opens the backend or its newest complete version as `source->store`, and checks it against the
// WAL if that is readable. The store stays null if no version is complete.
Status OpenSourceStore(Env& env, const server::DirectoryFacts& facts, const server::StartPlan& plan,
                       const StatusOr<WalContents>& wal, ExportSource* source) {
  const server::DataPaths& paths = facts.paths;
  if (const server::BackendRollback* const rollback = RollbackOf(plan)) {
    if (!rollback->store.newest_complete) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string dir, mvcc::CurrentStoreDir(env, paths.member));
    source->view = mvcc::NewVersionView(env, dir, *rollback->store.newest_complete);
  }
  mvcc::BackendOptions options{.env = source->view ? source->view.get() : &env, .read_only = true};
  std::unique_ptr<mvcc::Backend> backend;
  if (wal.ok()) {
    const wal::Metadata& owner = wal->replay.metadata;
    ASSIGN_OR_RETURN(
        backend, mvcc::OpenStoreDir({.env = options.env,
                                     .member_dir = paths.member,
                                     .identity = {.cluster = owner.cluster, .member = owner.node},
                                     .backend = options}));
  } else {
    ASSIGN_OR_RETURN(options.directory, mvcc::CurrentStoreDir(env, paths.member));
    ASSIGN_OR_RETURN(backend, mvcc::OpenBackend(options));
  }
  ASSIGN_OR_RETURN(source->store, mvcc::Store::Open(std::move(backend), {}));
  const mvcc::CommitPosition& applied = source->store->opened_at();
  if (!facts.wal || !wal.ok()) {
    RETURN_IF_ERROR(CheckNoLaterEtcdDatabase(env, paths, applied.index).status());
  }
  return wal.ok() ? CheckBackendIsCurrent(facts, plan, applied, *wal) : absl::OkStatus();
}

bool HasSingleVoter(const mvcc::CommitPosition& applied) {
  const StatusOr<raftpb::ConfState> members =
      server::ParseConfStateJson(applied.conf_state.value_or(""));
  return members.ok() && members->voters_size() == 1;
}

Index LastRequestIndex(const wal::Replay& wal) {
  Index last;
  for (const LogEntry& entry : wal.entries) {
    if (!entry.data.view().empty()) last = entry.index;
  }
  return last;
}

// Returns true if an intact WAL may have committed entries that `store` lacks. The recorded commit
// index can lag, but a single voter has committed every entry that it synced.
bool NeedsReplay(const mvcc::Store* store, const wal::Replay& wal) {
  if (store == nullptr) return true;
  const mvcc::CommitPosition& applied = store->opened_at();
  return applied.index < wal.hard_state.commit ||
         (HasSingleVoter(applied) && applied.index < LastRequestIndex(wal));
}

struct SavedState {
  Index index;
  Revision revision;
  bool replayed = false;              // True if it has entries that the backend lacks.
  std::vector<std::string> warnings;  // The replay has met this damage, or a truncation.
};

// Closes the backend of `source`, applies the WAL to a copy of it, and passes that to `write`.
// Without `committed`, the replay may end at any entry.
StatusOr<SavedState> SaveReplayed(const server::DataPaths& paths, ExportSource& source,
                                  std::optional<Index> committed, const std::string& work_dir,
                                  const StateWriter& write, const cli::CommandContext& context) {
  Env& env = *context.env;
  std::vector<mvcc::LiveSstFile> files;
  if (source.store) {
    source.store.reset();  // The copy needs as much memory for its key index.
    ASSIGN_OR_RETURN(const std::string dir, mvcc::CurrentStoreDir(env, paths.member));
    ASSIGN_OR_RETURN(files, mvcc::ListSstFilesOldestFirst(source.view ? *source.view : env, dir));
  }
  CreatedPaths created(env);
  RETURN_IF_ERROR(env.RemoveAll(work_dir));
  RETURN_IF_ERROR(created.CreatePrivateDir(work_dir));
  cli::Progress progress(context, "replaying " + paths.wal, 0);
  BadSectorEnv disk(env, [&progress] { progress.Add(0); });
  const mvcc::StoreDirOptions store{.env = &env, .member_dir = JoinPath(work_dir, "all")};
  const backup::RestoreRequest request{.env = &env, .clock = context.clock};
  ASSIGN_OR_RETURN(const SalvagedBackend backend, SalvageBackend(disk, files, store));
  if (!backend.damage.empty()) return backend.damage.front();
  ASSIGN_OR_RETURN(const ReplayedState state, ReplayWal(disk, paths, backend, store, request));
  RETURN_IF_ERROR(state.wal.other_history, "the WAL does not continue the backend");
  if (committed) RETURN_IF_ERROR(state.wal.rejected);
  if (committed && state.replica->index() < *committed) {
    return absl::DataLossError(StrCat("the replay ends at index ", state.replica->index().value(),
                                      ", but the WAL is committed up to index ",
                                      committed->value()));
  }
  progress.Hide();
  RETURN_IF_ERROR(write(state.replica->store()));
  std::vector<std::string> warnings;
  for (const Status& damage : state.wal.damage) warnings.push_back(StrCat(damage.message()));
  if (warnings.empty() && state.wal.unpadded) warnings.push_back(DescribeDoubtfulEnd(state));
  return SavedState{.index = state.replica->index(),
                    .revision = state.replica->store().current_revision(),
                    .replayed = state.replica->index() > backend.index,
                    .warnings = std::move(warnings)};
}

StatusOr<SavedState> SaveBackend(const mvcc::Store& store, const StateWriter& write) {
  RETURN_IF_ERROR(write(store));
  return SavedState{.index = store.opened_at().index, .revision = store.current_revision()};
}

std::string DescribeLoss(const SavedState& saved, const Status& damage,
                         const server::DataPaths& paths) {
  // The general advice of startup is to run this very command.
  const std::string advice = StrCat(". ", server::RecoverySteps(paths));
  return StrCat("the snapshot holds only the RocksDB backend",
                saved.replayed ? " and the usable WAL entries" : "", ", up to index ",
                saved.index.value(), " (revision ", saved.revision.value(),
                "). All later writes are missing, even acknowledged ones and any change to "
                "authentication, because the WAL cannot be used",
                saved.replayed ? " further: " : ": ",
                ToStd(absl::StripSuffix(damage.message(), advice)));
}

// Returns the warnings for a member whose WAL is intact.
std::vector<std::string> DescribeSaved(const SavedState& saved, const server::StartPlan& plan,
                                       Index last_request) {
  std::vector<std::string> warnings = saved.warnings;
  if (const server::BackendRollback* const rollback = RollbackOf(plan)) {
    warnings.push_back(StrCat(DescribeIncomplete(*rollback),
                              saved.replayed ? "; the WAL has supplied the missing entries"
                                             : "; saved its newest complete version"));
  }
  if (last_request > saved.index) {
    warnings.push_back(StrCat("the snapshot ends at index ", saved.index.value(),
                              ". It lacks the WAL entries up to index ", last_request.value(),
                              ", which the other members may have committed"));
  }
  return warnings;
}

}  // namespace

StatusOr<std::string> CheckNoLaterEtcdDatabase(Env& env, const server::DataPaths& paths,
                                               Index applied) {
  const auto head = mvcc::boltfile::ReadDatabaseSummary(env, paths.etcd_database());
  if (!head.ok() || head->position.index <= applied) return std::string();
  if (!server::HasOwnEtcdDatabase(env, paths).value_or(false)) return SupersededByEtcd(paths);
  return StrCat(paths.etcd_database(), " has later writes than the snapshot, up to index ",
                head->position.index.value(),
                ". To keep them, restore that file instead, with --skip-hash-check");
}

StatusOr<DirectoryLock> LockForSalvage(Env& env, const server::DataPaths& paths, Duration timeout) {
  ASSIGN_OR_RETURN(DirectoryLock lock, LockSource(env, paths, timeout));
  RETURN_IF_ERROR(CheckWalDirIsReadable(env, paths));
  const server::StartPlan plan = server::PlanStart(server::InspectDirectory(env, paths));
  if (plan.etcd_only) return SupersededByEtcd(paths);
  if (!plan.refusal.ok() || plan.uses_backend()) return lock;
  return absl::FailedPreconditionError(StrCat(
      "the backend in ", paths.member,
      " is out of date, and a start replaces it. Start kvorum there, and ", kStopOnceReplaced));
}

StatusOr<ExportSource> OpenForExport(Env& env, const server::DataPaths& paths, Duration timeout) {
  ExportSource source;
  ASSIGN_OR_RETURN(source.lock, LockSource(env, paths, timeout));
  const server::DirectoryFacts facts = server::InspectDirectory(env, paths);
  const server::StartPlan plan = server::PlanStart(facts);
  if (!plan.etcd_only) RETURN_IF_ERROR(plan.refusal);
  const StatusOr<WalContents> wal = ReadWalContents(env, paths.wal);
  RETURN_IF_ERROR(wal.status(), paths.wal);
  source.missing = plan.missing;
  if (const server::BackendRollback* const rollback = RollbackOf(plan)) {
    source.warning = DescribeIncomplete(*rollback) + ". The exported WAL has the missing entries.";
  }
  RETURN_IF_ERROR(OpenSourceStore(env, facts, plan, wal, &source));
  return source;
}

StatusOr<std::vector<std::string>> SaveCommittedState(const server::DataPaths& paths,
                                                      Duration timeout, const std::string& work_dir,
                                                      const StateWriter& write,
                                                      const cli::CommandContext& context) {
  Env& env = *context.env;
  ExportSource source;
  ASSIGN_OR_RETURN(source.lock, LockSource(env, paths, timeout));
  RETURN_IF_ERROR(CheckWalDirIsReadable(env, paths));
  const StatusOr<WalContents> wal = ReadWalContents(env, paths.wal);
  // An error such as EACCES says nothing about the contents, so it does not count as damage either.
  if (absl::IsInternal(wal.status())) {
    return absl::InternalError(
        StrCat("cannot read the WAL: ", ToStd(wal.status().message()),
               ". Check the file's permissions or, if the WAL is lost, pass an empty directory as "
               "--wal-dir"));
  }
  const server::DirectoryFacts facts = server::InspectDirectory(env, paths);
  const server::StartPlan plan = server::PlanStart(facts);
  Status damage = plan.refusal;
  damage.Update(wal.status());
  RETURN_IF_ERROR(OpenSourceStore(env, facts, plan, wal, &source));
  std::vector<std::string> warnings;
  StatusOr<SavedState> saved;
  if (damage.ok()) {
    saved =
        NeedsReplay(source.store.get(), wal->replay)
            ? SaveReplayed(paths, source, wal->replay.hard_state.commit, work_dir, write, context)
            : SaveBackend(*source.store, write);
    RETURN_IF_ERROR(saved.status());
    warnings = DescribeSaved(*saved, plan, LastRequestIndex(wal->replay));
  } else {
    if (wal::ListSegments(env, paths.wal).ok()) {
      saved = SaveReplayed(paths, source, std::nullopt, work_dir, write, context);
      if (!saved.ok()) {
        warnings.push_back(StrCat("no WAL entry was applied: ", ToStd(saved.status().message())));
        RETURN_IF_ERROR(OpenSourceStore(env, facts, plan, wal, &source));
      }
    }
    if (source.store) saved = SaveBackend(*source.store, write);
    RETURN_IF_ERROR(saved.status());
    warnings.push_back(DescribeLoss(*saved, damage, paths));
  }
  const std::string later = CheckNoLaterEtcdDatabase(env, paths, saved->index).value_or("");
  if (!later.empty()) warnings.push_back(later);
  return warnings;
}

}  // namespace kvorum::utl
