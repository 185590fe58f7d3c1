#include "cmd/kvorumutl/database/salvage.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/bad_sector_env.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "cmd/kvorumutl/database/salvage_backend.h"
#include "cmd/kvorumutl/database/salvage_wal.h"
#include "mvcc/backend/directory/store_version.h"

namespace kvorum::utl {
namespace {

class Salvager {
 public:
  Salvager(const server::DataPaths& paths, const std::string& work_dir, bool discard_auth,
           const cli::CommandContext& context)
      : paths_(paths),
        work_dir_(work_dir),
        discard_auth_(discard_auth),
        request_{.env = context.env, .clock = context.clock},
        progress_(context, "salvaging " + paths.data, 0),
        source_(*context.env, [this] { progress_.Add(0); }) {}

  StatusOr<std::vector<std::string>> Run(const StateWriter& write) {
    ASSIGN_OR_RETURN(const SalvagedBackend all, CopyBackend());
    ASSIGN_OR_RETURN(std::optional<State> rebuilt, Rebuild(all));
    for (const Status& damage : all.damage) Warn(damage.message());
    if (rebuilt) Warn("the damaged records were rebuilt from the WAL without loss");
    ASSIGN_OR_RETURN(const State state,
                     rebuilt ? StatusOr<State>(*std::move(rebuilt)) : Replay(all));
    RETURN_IF_ERROR(CheckUsable(state));
    ASSIGN_OR_RETURN(const std::string later,
                     CheckNoLaterEtcdDatabase(*request_.env, paths_, state.replica->index()));
    if (!later.empty()) Warn(later);
    for (const Status& damage : state.wal.damage) Warn(damage.message());
    for (const auto& [path, blocks] : source_.bad_blocks()) {
      Warn("the disk failed to read ", blocks.size(), " blocks of ", path);
    }
    ReportBackendLoss(state);
    ReportWalLoss(state);
    if (!state.backend.lost_revisions.empty() || state.backend.lost_compactions) {
      RETURN_IF_ERROR(Compact(*state.replica));
    }
    if (discard_auth_) RETURN_IF_ERROR(DiscardAuth(*state.replica));
    progress_.Hide();
    RETURN_IF_ERROR(write(state.replica->store()));
    return std::move(warnings_);
  }

 private:
  using State = ReplayedState;
  using SstFiles = std::span<const mvcc::LiveSstFile>;

  template <typename... Parts>
  void Warn(const Parts&... parts) {
    warnings_.push_back(StrCat(parts...));
  }

  template <typename... Parts>
  static Status CannotSalvage(const Parts&... parts) {
    return absl::FailedPreconditionError(
        StrCat(parts...,
               ". This directory cannot be salvaged. Keep it; only another member or a "
               "backup can replace it"));
  }

  template <typename... Parts>
  static Status WeakerAuth(const Parts&... parts) {
    return absl::FailedPreconditionError(
        StrCat("a snapshot could have weaker authentication, because ", parts...,
               ". To save the keys with no users, no roles and authentication disabled, add "
               "--discard-auth"));
  }

  // At startup, etcd derives a key's version and create revision from its first record and the
  // number of later ones. With a gap between them, members would disagree after a restart.
  Status Compact(backup::Replica& replica) {
    const Revision revision = replica.store().current_revision();
    // The only possible error is that the store is already compacted there.
    (void)replica.state().store().Get()->Compact(revision);
    Warn("the history may have gaps, so the snapshot was compacted at its last revision, ",
         revision.value());
    return replica.Settle();
  }

  // This follows the replay, which needs the permissions to deny the same requests as the cluster.
  Status DiscardAuth(backup::Replica& replica) {
    using mvcc::Bucket;
    const server::AuthStore& auth = replica.state().auth();
    mvcc::Batch& batch = replica.state().store().Get()->backend().batch();
    for (const std::string& user : auth.Users()) batch.Delete(Bucket::kAuthUsers, user);
    for (const std::string& role : auth.Roles()) batch.Delete(Bucket::kAuthRoles, role);
    batch.Delete(Bucket::kAuth, mvcc::kAuthEnabledKey);
    batch.Put(Bucket::kAuth, mvcc::kAuthRevisionKey, BigEndian64(auth.revision()));
    Warn(
        "the snapshot has no users and no roles, and authentication is disabled, as "
        "--discard-auth requests. Every client that reaches the restored cluster has full access");
    return replica.Settle();
  }

  mvcc::StoreDirOptions Dir(std::string_view name) const {
    return {.env = request_.env, .member_dir = JoinPath(work_dir_, name)};
  }

  // Returns true if `state` has everything that the `damaged` backend may have had.
  bool Supersedes(const State& state, const SalvagedBackend& damaged) const {
    if (!state.wal.other_history.ok()) return false;
    const Index index = state.replica->index();
    return index > Index(0) && index >= std::max(damaged.index, flushed_) &&
           state.replica->store().current_revision() >= damaged.revision &&
           (damaged.lost_position.ok() || (!state.wal.end_lost && index >= state.wal.committed));
  }

  StatusOr<std::vector<mvcc::LiveSstFile>> ListFiles() {
    ASSIGN_OR_RETURN(const std::string dir, mvcc::CurrentStoreDir(source_, paths_.member));
    if (!source_.CheckExists(dir).value_or(true)) {
      return absl::DataLossError(
          StrCat(JoinPath(paths_.member, "STORE"), " names ", dir, ", which does not exist"));
    }
    dir_ = dir;
    flushed_ = mvcc::HighestIndexInSstFiles(source_, dir).value_or(Index(0));
    return mvcc::ListSstFilesOldestFirst(source_, dir);
  }

  StatusOr<SalvagedBackend> CopyBackend() {
    files_ = ListFiles();
    if (files_.ok()) return SalvageBackend(source_, *files_, Dir("all"));
    return SalvagedBackend{.damage = {files_.status()}, .lost_position = files_.status()};
  }

  // Returns the intact states before the damage in `all`, newest first. The files before one of
  // level 0 are the state at an earlier flush, and no files are the state of a new cluster.
  std::vector<SstFiles> EarlierStates(const SalvagedBackend& all) const {
    if (all.damage.empty()) return {};
    if (all.intact_files == 0 || (*files_)[all.intact_files].level != 0) return {SstFiles()};
    return {SstFiles(*files_).first(all.intact_files), SstFiles()};
  }

  // Records without an applied index are from an unfinished import, and a purge may have taken
  // revisions from an earlier state.
  static bool IsWhole(const SalvagedBackend& backend, SstFiles files) {
    return backend.damage.empty() && backend.count_matches &&
           (backend.index > Index(0) || files.empty());
  }

  // Applies the WAL to each earlier state, and returns the first result that supersedes `all`.
  StatusOr<std::optional<State>> Rebuild(const SalvagedBackend& all) {
    const mvcc::StoreDirOptions store = Dir("earlier");
    for (const SstFiles files : EarlierStates(all)) {
      RETURN_IF_ERROR(request_.env->RemoveAll(store.member_dir));
      ASSIGN_OR_RETURN(SalvagedBackend backend, SalvageBackend(source_, files, store));
      if (!IsWhole(backend, files)) continue;
      backend.owner = all.owner;
      ASSIGN_OR_RETURN(State state, ReplayWal(source_, paths_, backend, store, request_));
      if (Supersedes(state, all)) return std::optional<State>(std::move(state));
    }
    return std::optional<State>();
  }

  StatusOr<State> Replay(const SalvagedBackend& all) {
    if (files_.ok()) return ReplayWal(source_, paths_, all, Dir("all"), request_);
    return CannotSalvage("the files of the backend are unknown, and the WAL cannot rebuild it: ",
                         files_.status().message());
  }

  Status CheckUsable(const State& state) const {
    const SalvagedBackend& backend = state.backend;
    const bool positioned = backend.lost_position.ok();
    const Index index = state.replica->index();
    if (positioned && (index == Index(0) || index < flushed_)) {
      return CannotSalvage("the MANIFEST in ", dir_, " lists the data only up to entry ",
                           backend.index.value(), ", and the WAL in ", paths_.wal,
                           " cannot supply the rest");
    }
    if (positioned && !state.wal.other_history.ok()) {
      return CannotSalvage("the WAL in ", paths_.wal, " does not continue the backend in ", dir_,
                           ": ", state.wal.other_history.message());
    }
    if (discard_auth_) return absl::OkStatus();
    if (!backend.lost_auth.ok()) {
      return WeakerAuth("users, roles or the enabled flag may be in a damaged block: ",
                        backend.lost_auth.message());
    }
    const Index known = positioned ? index : std::max(index, state.wal.last_snapshot);
    Status cause = backend.lost_position;
    if (!state.wal.damage.empty()) cause.Update(state.wal.damage.back());
    if (state.wal.auth_change > known) {
      return WeakerAuth("entry ", state.wal.auth_change.value(), " in ", paths_.wal,
                        " shows a change to it that cannot be applied: ",
                        cause.ok() ? "earlier entries are missing, or its commit is not recorded"
                                   : cause.message());
    }
    if (state.wal.auth_unknown <= known) return absl::OkStatus();
    return WeakerAuth("lost WAL entries after entry ", known.value(), " may have changed it: ",
                      cause.ok() ? paths_.wal + " lacks them" : StrCat(cause.message()));
  }

  void ReportBackendLoss(const State& state) {
    const SalvagedBackend& backend = state.backend;
    if (!backend.lost_revisions.empty()) {
      const auto append = [](std::string* text, const auto& range) {
        const auto [first, last] = range;
        StrAppend(text, first);
        if (last == SalvagedBackend::kUnknownEnd) return StrAppend(text, " and later");
        if (last > first) StrAppend(text, " to ", last);
      };
      Warn("lost revisions: ", absl::StrJoin(backend.lost_revisions, ", ", append),
           ". The keys that they changed may be missing, have an older value, or be revived after "
           "a deletion");
    }
    if (backend.lost_compactions) {
      Warn("the record of a compaction may be lost, so keys deleted before it may be revived");
    }
    if (backend.lost_leases) Warn("leases may be lost, or be revived after a revocation");
    if (!backend.recreated_leases.empty()) {
      const auto append = [](std::string* text, LeaseId id) { *text += HexId(id.value()); };
      Warn("keys refer to missing leases, which were recreated with a TTL of ",
           kRecreatedLeaseTtlSeconds, " seconds. The keys expire unless a client renews them: ",
           absl::StrJoin(backend.recreated_leases, ", ", append));
    }
  }

  void ReportWalLoss(const State& state) {
    const SalvagedBackend& backend = state.backend;
    const Index index = state.replica->index();
    const int64_t revision = state.replica->store().current_revision().value();
    if (backend.lost_position.ok() && !backend.damage.empty() && index > backend.index) {
      Warn("the WAL entries ", backend.index.value() + 1, " to ", index.value(),
           " were applied to incomplete data. Their results, and the revisions after ",
           backend.revision.value(), ", may differ from those that clients saw",
           backend.lost_auth.ok() ? "" : ", and so may the result of each permission check");
    }
    std::string cause;
    if (!backend.lost_position.ok()) {
      cause = "the backend's applied index is lost, so no WAL entry was applied";
    } else if (state.wal.last > index) {
      cause = StrCat("the WAL entries ", index.value() + 1, " to ", state.wal.last.value(),
                     " are unreadable, follow such an entry, or are not known to be committed");
    } else if (state.wal.end_lost) {
      cause = "the end of the WAL is lost";
    } else if (state.wal.torn || state.wal.unpadded) {
      Warn(DescribeDoubtfulEnd(state));
    }
    if (cause.empty()) return;
    Warn("the snapshot ends at revision ", revision,
         ", but the cluster may have reached a higher one. All later writes are missing, even "
         "acknowledged ones and any change to authentication, because ",
         cause);
  }

  const server::DataPaths& paths_;
  const std::string& work_dir_;
  const bool discard_auth_;
  const backup::RestoreRequest request_;
  cli::Progress progress_;
  BadSectorEnv source_;
  std::string dir_ = paths_.member;  // The backend's directory, once it is known.
  StatusOr<std::vector<mvcc::LiveSstFile>> files_;
  Index flushed_;  // The highest applied index in any SST file, even one that the MANIFEST lacks.
  std::vector<std::string> warnings_;
};

}  // namespace

StatusOr<std::vector<std::string>> Salvage(const server::DataPaths& paths, Duration timeout,
                                           const std::string& work_dir, bool discard_auth,
                                           const StateWriter& write,
                                           const cli::CommandContext& context) {
  ASSIGN_OR_RETURN(const DirectoryLock lock, LockForSalvage(*context.env, paths, timeout));
  CreatedPaths created(*context.env);
  RETURN_IF_ERROR(context.env->RemoveAll(work_dir));
  RETURN_IF_ERROR(created.CreatePrivateDir(work_dir));
  return Salvager(paths, work_dir, discard_auth, context).Run(write);
}

}  // namespace kvorum::utl
