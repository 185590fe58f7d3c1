#include "server/bootstrap/incomplete_backend.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/directory/store_rollback.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/backend/directory/version_view.h"
#include "mvcc/store/store.h"
#include "server/bootstrap/open_store.h"
#include "wal/purge.h"
#include "wal/segment.h"
#include "wal/sync_mark.h"

namespace kvorum::server {
namespace {

mvcc::StoreDirOptions StoreOptionsOfOwner(Env& env, const DataPaths& paths,
                                          const wal::Metadata& owner) {
  return {.env = &env,
          .member_dir = paths.member,
          .identity = {.cluster = owner.cluster, .member = owner.node}};
}

// Every import has a higher number than store-0, except the takeover of an etcd member that had no
// snapshot yet. Its first WAL segment then lacks the sync mark that begins kvorum's segments.
StatusOr<bool> MayBeImported(Env& env, const DataPaths& paths, const std::string& dir) {
  if (dir != mvcc::StoreDirPath(paths.member, 0)) return true;
  ASSIGN_OR_RETURN(const auto segments, wal::ListSegments(env, paths.wal));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> first,
                   env.Open(JoinPath(paths.wal, segments.front().ToString()), OpenMode::kRead));
  std::array<char, wal::kMaxSyncMarkFrameBytes> frame = {};
  ASSIGN_OR_RETURN(const size_t bytes, first->ReadAt(0, frame));
  return !wal::ParseSyncMark({frame.data(), bytes}).has_value();
}

// Returns the highest term and the highest index in the names of the `.snap` files.
StatusOr<raft::EntryId> HighestInSnapFiles(Env& env, const DataPaths& paths) {
  constexpr size_t kDigits = 16;
  const StatusOr<std::vector<std::string>> names = env.List(paths.snap);
  if (absl::IsNotFound(names.status())) return raft::EntryId{};
  RETURN_IF_ERROR(names.status());
  raft::EntryId highest = {};
  for (const std::string& name : *names) {
    uint64_t term = 0;
    uint64_t index = 0;
    if (wal::IsNumberedName(name, ".snap") && absl::SimpleHexAtoi(name.substr(0, kDigits), &term) &&
        absl::SimpleHexAtoi(name.substr(kDigits + 1, kDigits), &index)) {
      highest = {.term = std::max(highest.term, Term(term)),
                 .index = std::max(highest.index, Index(index))};
    }
  }
  return highest;
}

// The backend's applied index normally proves that the WAL has lost no entries, and a rollback
// lowers it. This checks the WAL against the files that are left instead.
Status CheckWalIsNotOlder(Env& env, const DataPaths& paths, const std::string& dir,
                          const wal::Inspection& log) {
  // Such a WAL may be a copy from before the member's first run .
  if (log.last_term() <= Term(1)) {
    return absl::FailedPreconditionError("the WAL has no entry from a leader");
  }
  ASSIGN_OR_RETURN(const Index flushed, mvcc::HighestIndexInSstFiles(env, dir));
  ASSIGN_OR_RETURN(const raft::EntryId snapshot, HighestInSnapFiles(env, paths));
  const Index reached = std::max(flushed, snapshot.index);
  if (reached > log.last_index()) {
    return absl::FailedPreconditionError(
        StrCat("the WAL ends with entry ", log.last_index().value(),
               ", although the member had reached entry ", reached.value()));
  }
  // An older WAL can be the longer one, if a later leader has overwritten its last entries.
  if (snapshot.term > log.last_term()) {
    return absl::FailedPreconditionError(StrCat("the WAL ends in term ", log.last_term().value(),
                                                ", although the member had reached term ",
                                                snapshot.term.value()));
  }
  return absl::OkStatus();
}

// Returns the last entry that `version` has applied.
StatusOr<raft::EntryId> VerifyStoreVersion(Env& env, const DataPaths& paths, const std::string& dir,
                                           const wal::Metadata& owner,
                                           const mvcc::StoreVersion& version) {
  for (const std::string& path : version.sst_files) RETURN_IF_ERROR(mvcc::VerifySstFile(env, path));
  const std::unique_ptr<Env> view = mvcc::NewVersionView(env, dir, version);
  mvcc::StoreDirOptions options = StoreOptionsOfOwner(*view, paths, owner);
  options.backend.read_only = true;
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend, mvcc::OpenStoreDir(options));
  RETURN_IF_ERROR(mvcc::Store::Verify(*backend).status());
  return AppliedTo(*backend);
}

}  // namespace

StatusOr<std::optional<BackendRollback>> PlanBackendRollback(Env& env, const DataPaths& paths,
                                                             const std::string& dir,
                                                             const wal::Inspection& log) {
  ASSIGN_OR_RETURN(const bool imported, MayBeImported(env, paths, dir));
  ASSIGN_OR_RETURN(auto store, mvcc::InspectIncompleteStore(env, dir, imported));
  if (!store) return std::nullopt;
  RETURN_IF_ERROR(CheckWalIsNotOlder(env, paths, dir, log));
  BackendRollback rollback{.store = *std::move(store), .applied = {}, .imported = imported};
  if (const auto& version = rollback.store.newest_complete) {
    const StatusOr<raft::EntryId> applied =
        VerifyStoreVersion(env, paths, dir, log.replay.metadata, *version);
    RETURN_IF_ERROR(applied.status(), "its newest complete version is unusable");
    rollback.applied = *applied;
    // An import records its index last, so this version is unfinished.
    if (applied->index == Index(0) && dir != mvcc::StoreDirPath(paths.member, 0)) {
      rollback.store.newest_complete.reset();
    }
  }
  return rollback;
}

Status RollBackBackend(Env& env, const DataPaths& paths, const wal::Metadata& owner,
                       const BackendRollback& rollback) {
  const StatusOr<std::string> kept = mvcc::KeepIncompleteStore(env, paths.member);
  RETURN_IF_ERROR(kept.status(), "cannot keep the files of the incomplete RocksDB backend");
  LOG_WARN(
      "the RocksDB backend is incomplete; keeping its files and rebuilding it from an earlier "
      "state and the WAL. Check the disk, unless the data directory is a copy of a running member",
      {"cause", rollback.store.cause}, {"applied-index", rollback.applied.index.value()},
      {"kept-in", *kept});
  return WithContext(
      mvcc::RollBackStore(StoreOptionsOfOwner(env, paths, owner), rollback.store.newest_complete),
      "failed to roll back the incomplete RocksDB backend");
}

}  // namespace kvorum::server
