#include "cmd/kvorumutl/database/salvage.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "cmd/kvorumutl/database/bad_sector_env.h"
#include "cmd/kvorumutl/database/export_source.h"
#include "cmd/kvorumutl/database/output_dirs.h"
#include "cmd/kvorumutl/database/salvage_backend.h"
#include "cmd/kvorumutl/database/salvage_wal.h"
#include "mvcc/backend/store_version.h"

namespace kvorum::utl {
namespace {

class Salvager {
 public:
  Salvager(const server::DataPaths& paths, const std::string& work_dir,
           const cli::CommandContext& context)
      : paths_(paths),
        work_dir_(work_dir),
        request_{.env = context.env, .clock = context.clock},
        progress_(context, "salvaging " + paths.data, 0),
        source_(*context.env, [this] { progress_.Add(0); }) {}

  StatusOr<std::vector<std::string>> Run(const std::function<Status(const mvcc::Store&)>& write) {
    ASSIGN_OR_RETURN(const State state, Choose());
    RETURN_IF_ERROR(CheckNoLaterEtcdDatabase(*request_.env, paths_, state.replica->index()));
    progress_.Hide();
    RETURN_IF_ERROR(write(state.replica->store()));
    for (const Status& damage : state.wal.damage) Warn(damage.message());
    for (const auto& [path, blocks] : source_.bad_blocks()) {
      Warn("the disk failed to read ", blocks.size(), " blocks of ", path);
    }
    ReportBackendLoss(state);
    ReportWalLoss(state);
    return std::move(warnings_);
  }

 private:
  struct State {
    SalvagedBackend backend;
    std::unique_ptr<backup::Replica> replica;  // `backend` with the applied entries of `wal`.
    SalvagedWal wal;
  };

  template <typename... Parts>
  void Warn(const Parts&... parts) {
    warnings_.push_back(StrCat(parts...));
  }

  template <typename... Parts>
  static Status CannotSalvage(const Parts&... parts) {
    return absl::FailedPreconditionError(
        StrCat(parts..., ". Use another member or a backup (see docs/corruption.md)"));
  }

  // Builds a state in the directory `name` from `files` and the WAL.
  StatusOr<State> Build(std::string_view name, std::span<const mvcc::LiveSstFile> files) {
    const mvcc::StoreDirOptions store{.env = request_.env, .member_dir = JoinPath(work_dir_, name)};
    RETURN_IF_ERROR(request_.env->RemoveAll(store.member_dir));
    State state;
    ASSIGN_OR_RETURN(state.backend, SalvageBackend(source_, files, store));
    const SalvagedBackend& backend = state.backend;
    // Records without an applied index are from an unfinished import, and a purge may have taken
    // revisions from an earlier state.
    if (name == kEarlier && (!backend.damage.empty() || !backend.count_matches ||
                             (backend.index == Index(0) && !files.empty()))) {
      return state;
    }
    ASSIGN_OR_RETURN(state.replica, backup::Replica::Open(request_, store));
    const bool apply = backend.lost_position.ok() &&
                       (backend.index > Index(0) || backend.revision == mvcc::kFirstRevision);
    ASSIGN_OR_RETURN(state.wal, SalvageWal(source_, paths_.wal, apply, *state.replica));
    // Otherwise the result equals that of a plain `snapshot save`, even during a compaction.
    if (!backend.damage.empty() || state.replica->index() > backend.index) {
      RETURN_IF_ERROR(state.replica->Settle());
    }
    return state;
  }

  // Returns true if `state` has everything that the `damaged` backend may have had.
  bool Supersedes(const State& state, const SalvagedBackend& damaged) const {
    if (!state.replica || !state.wal.other_history.ok()) return false;
    const Index index = state.replica->index();
    return index > Index(0) && index >= std::max(damaged.index, flushed_) &&
           state.replica->store().current_revision() >= damaged.revision &&
           (damaged.lost_position.ok() || (!state.wal.end_lost && index >= state.wal.committed));
  }

  StatusOr<State> Choose() {
    StatusOr<std::string> dir = mvcc::CurrentStoreDir(source_, paths_.member);
    if (dir.ok() && !source_.CheckExists(*dir).value_or(true)) {
      dir = absl::DataLossError(
          StrCat(JoinPath(paths_.member, "STORE"), " names ", *dir, ", which does not exist"));
    }
    const StatusOr<std::vector<mvcc::LiveSstFile>> files =
        dir.ok() ? mvcc::ListSstFilesOldestFirst(source_, *dir) : dir.status();
    if (dir.ok()) flushed_ = mvcc::HighestIndexInSstFiles(source_, *dir).value_or(Index(0));
    State all;
    if (files.ok()) {
      ASSIGN_OR_RETURN(all, Build("all", *files));
      RETURN_IF_ERROR(CheckOwner(all));
    } else {
      all.backend.damage = {files.status()};
      all.backend.lost_position = files.status();
    }
    for (const Status& damage : all.backend.damage) Warn(damage.message());
    if (!all.backend.damage.empty()) {
      // The files before one of level 0 are the state at an earlier flush.
      std::vector<std::span<const mvcc::LiveSstFile>> bases = {{}};
      const size_t intact = all.backend.intact_files;
      if (intact > 0 && (*files)[intact].level == 0) {
        bases.insert(bases.begin(), std::span(*files).first(intact));
      }
      for (const auto& base : bases) {
        ASSIGN_OR_RETURN(State earlier, Build(kEarlier, base));
        if (!Supersedes(earlier, all.backend)) continue;
        RETURN_IF_ERROR(CheckUsable(earlier, dir.value_or(paths_.member)));
        Warn("the damaged records were rebuilt from the WAL");
        return earlier;
      }
    }
    if (!files.ok()) {
      return CannotSalvage("the files of the backend are unknown, and the WAL cannot rebuild it: ",
                           files.status().message());
    }
    RETURN_IF_ERROR(CheckUsable(all, *dir));
    return all;
  }

  Status CheckOwner(const State& state) const {
    const mvcc::StoreIdentity& owner = state.backend.owner;
    const std::optional<wal::Metadata>& log = state.wal.owner;
    if (!log || owner.cluster == ClusterId(0) || owner.member == MemberId(0) ||
        (log->cluster == owner.cluster && log->node == owner.member)) {
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(StrCat("the backend in ", paths_.member,
                                                " and the WAL in ", paths_.wal,
                                                " belong to different members"));
  }

  Status CheckUsable(const State& state, const std::string& dir) const {
    constexpr std::string_view kWeaker = "a snapshot could have weaker authentication, because ";
    const SalvagedBackend& backend = state.backend;
    if (!backend.lost_auth.ok()) {
      return CannotSalvage(kWeaker, "users, roles or the enabled flag may be in a damaged block: ",
                           backend.lost_auth.message());
    }
    const bool positioned = backend.lost_position.ok();
    const Index index = state.replica->index();
    if (positioned && (index == Index(0) || index < flushed_)) {
      return CannotSalvage("the MANIFEST in ", dir, " lists the data only up to entry ",
                           backend.index.value(), ", and the WAL in ", paths_.wal,
                           " cannot supply the rest");
    }
    if (positioned && !state.wal.other_history.ok()) {
      return CannotSalvage("the WAL in ", paths_.wal, " does not continue the backend in ", dir,
                           ": ", state.wal.other_history.message());
    }
    if (state.wal.auth_change <= (positioned ? index : std::max(index, state.wal.last_snapshot))) {
      return absl::OkStatus();
    }
    Status cause = backend.lost_position;
    if (!state.wal.damage.empty()) cause.Update(state.wal.damage.back());
    return CannotSalvage(kWeaker, "entry ", state.wal.auth_change.value(), " in ", paths_.wal,
                         " shows a change to it that cannot be applied: ",
                         cause.ok() ? "earlier entries are missing, or its commit is not recorded"
                                    : cause.message());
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
           backend.revision.value(), ", may differ from those that clients saw");
    }
    std::string cause;
    if (!backend.lost_position.ok()) {
      cause = "the backend's applied index is lost, so no WAL entry was applied";
    } else if (state.wal.last > index) {
      cause = StrCat("the WAL entries ", index.value() + 1, " to ", state.wal.last.value(),
                     " are unreadable, follow such an entry, or are not known to be committed");
    } else if (state.wal.end_lost || state.wal.last < index) {
      cause = "the end of the WAL is lost";
    }
    if (cause.empty()) return;
    Warn("the snapshot ends at revision ", revision,
         ", but the cluster may have reached a higher one. All later writes are missing, even "
         "acknowledged ones and any change to authentication, because ",
         cause);
  }

  static constexpr std::string_view kEarlier = "earlier";

  const server::DataPaths& paths_;
  const std::string& work_dir_;
  const backup::RestoreRequest request_;
  cli::Progress progress_;
  BadSectorEnv source_;
  Index flushed_;  // The highest applied index in any SST file, even one that the MANIFEST lacks.
  std::vector<std::string> warnings_;
};

}  // namespace

StatusOr<std::vector<std::string>> Salvage(const server::DataPaths& paths, Duration timeout,
                                           const std::string& work_dir,
                                           const std::function<Status(const mvcc::Store&)>& write,
                                           const cli::CommandContext& context) {
  ASSIGN_OR_RETURN(const DirectoryLock lock, LockForSalvage(*context.env, paths, timeout));
  CreatedPaths created(*context.env);
  RETURN_IF_ERROR(context.env->RemoveAll(work_dir));
  RETURN_IF_ERROR(created.CreatePrivateDir(work_dir));
  return Salvager(paths, work_dir, context).Run(write);
}

}  // namespace kvorum::utl
