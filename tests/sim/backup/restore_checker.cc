#include "tests/sim/backup/restore_checker.h"

#include <memory>
#include <utility>

#include "base/strings.h"
#include "mvcc/backend/backend_factory.h"
#include "mvcc/boltfile/import.h"
#include "tests/sim/backend/memory_backend.h"
#include "tests/sim/coverage.h"
#include "tests/testing/fault_env.h"

namespace kvorum::sim {
namespace {

CoveragePoint latest_restored("backup: latest point restored");
CoveragePoint revision_restored("backup: random revision restored");
CoveragePoint all_buckets_compared("backup: restored users and leases compared");
CoveragePoint hash_verified("backup: recorded hash verified");

// The disk of the host that restores.
class RestoreDisk final : public FaultEnv, public mvcc::BackendFactory {
 public:
  StatusOr<std::unique_ptr<mvcc::Backend>> NewBackend(
      const mvcc::BackendOptions& options) override {
    return OpenMemoryBackend(options);
  }
};

}  // namespace

std::optional<ListedTimeline> FurthestTimeline(backup::ObjectStore& store) {
  std::optional<ListedTimeline> furthest;
  const std::vector<std::string> names = backup::ListTimelines(store).value();
  for (const std::string& name : names) {
    std::vector<backup::Chain> chains = backup::ListChains(store, name).value();
    if (chains.empty() || (furthest && chains.back().last < furthest->chains.back().last)) continue;
    furthest = {.name = name, .chains = std::move(chains)};
  }
  return furthest;
}

RestoreChecker::RestoreChecker(backup::ObjectStore* store, const backup::KeyRing* keys,
                               ListedTimeline timeline, Checkers* checkers)
    : store_(*store), keys_(*keys), timeline_(std::move(timeline)), checkers_(*checkers) {}

Status RestoreChecker::CheckLatest(Revision revision) {
  const backup::Chain& chain = timeline_.chains.back();
  ASSIGN_OR_RETURN(const auto gaps, backup::ListGaps(store_, timeline_.name));
  backup::RestorePoint point;
  if (!gaps.empty() && gaps.back().last > chain.last) point.index = chain.last;
  ASSIGN_OR_RETURN(const backup::Restored end, RestoreAndCompare(point));
  if (end.index != chain.last || end.revision < chain.revision) {
    return absl::DataLossError(StrCat("the latest point is listed at index ", chain.last.value(),
                                      " and revision ", chain.revision.value(),
                                      ", but is restored at index ", end.index.value(),
                                      " and revision ", end.revision.value()));
  }
  if (end.revision < revision) {
    return absl::DataLossError(StrCat("the latest point has revision ", end.revision.value(),
                                      " instead of ", revision.value()));
  }
  latest_restored.Hit();
  return absl::OkStatus();
}

Status RestoreChecker::CheckRandomRevision(Draw& draw) {
  const backup::Chain chain = draw.OneOf(timeline_.chains);
  const Revision wanted(draw.Between(chain.bases.front().revision.value(), chain.revision.value()));
  ASSIGN_OR_RETURN(const backup::Restored end, RestoreAndCompare({.revision = wanted}));
  if (end.revision != wanted) {
    return absl::DataLossError(
        StrCat("a restore to revision ", wanted.value(), " has ended at ", end.revision.value()));
  }
  revision_restored.Hit();
  return absl::OkStatus();
}

Status RestoreChecker::CheckForkIsNotCrossed(Index first, Index last) {
  for (const backup::Chain& chain : timeline_.chains) {
    if (chain.bases.front().index >= first || chain.last <= last) continue;
    RestoreDisk disk;
    backup::RestoreRequest request = NewRequest(&disk);
    request.base = chain.bases.front();
    request.point.index = last + 1;
    const Status status = backup::Restore(request).status();
    if (status.ok()) return absl::DataLossError("a restore has mixed two histories");
    if (!absl::IsDataLoss(status)) return status;
  }
  return absl::OkStatus();
}

Status RestoreChecker::Verify(backup::VerifyScope scope) {
  RestoreDisk disk;
  ASSIGN_OR_RETURN(const backup::Verified verified, backup::Verify(NewRequest(&disk), scope));
  if (verified.end.hashes_checked > 0) hash_verified.Hit();
  return absl::OkStatus();
}

backup::RestoreRequest RestoreChecker::NewRequest(Env* env) const {
  return {.env = env,
          .clock = &SystemClock(),
          .store = &store_,
          .keys = &keys_,
          .timeline = timeline_.name,
          .work_dir = "/restore"};
}

StatusOr<backup::Restored> RestoreChecker::RestoreAndCompare(const backup::RestorePoint& point) {
  RestoreDisk disk;
  backup::RestoreRequest request = NewRequest(&disk);
  request.point = point;
  request.output = "/snapshot.db";
  ASSIGN_OR_RETURN(const backup::Restored end, backup::Restore(request));
  RETURN_IF_ERROR(disk.CreateDirs("/member"));
  ASSIGN_OR_RETURN(
      const mvcc::boltfile::ImportedStore file,
      mvcc::boltfile::ImportDatabase(
          {.database = request.output, .store = {.env = &disk, .member_dir = "/member"}}));
  if (file.position.index != end.index || file.counters.current_revision != end.revision) {
    return absl::DataLossError(StrCat("a restore reports index ", end.index.value(),
                                      " and revision ", end.revision.value(), ", but its file has ",
                                      file.position.index.value(), " and ",
                                      file.counters.current_revision.value()));
  }
  if (checkers_.OnRestored(*file.backend)) all_buckets_compared.Hit();
  return end;
}

}  // namespace kvorum::sim
