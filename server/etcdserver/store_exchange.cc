#include "server/etcdserver/store_exchange.h"

#include "base/failpoint/failpoint.h"
#include "base/log/log.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/takeover/bolt_backend.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

// Another program may have filled the disk only during the failed build. The free space then need
// not exceed its earlier value again, so the build is retried after this additional delay.
constexpr Duration kRetryWithoutMoreSpace = std::chrono::seconds(50);
// The memory that a build needs besides the index: first the memtables of an import, and then the
// value cache and the rows that are being sorted.
constexpr int64_t kBuildBufferBytes = 64 << 20;

}  // namespace

TimePoint StoreExchange::Step(TimePoint now) {
  return RemovePrevious() ? TimePoint::max() : now + kRemoveInterval;
}

Status StoreExchange::Install(Index index) {
  // This snapshot supersedes all earlier ones, which only occupy disk space.
  RETURN_IF_ERROR(RemoveReceivedSnapshots(*deps_.env, deps_.paths,
                                          [index](Index other) { return other < index; }));
  if (deps_.state->store().GetReadable() == nullptr) return BuildAlone(index);
  if (directory_.empty()) {
    ASSIGN_OR_RETURN(directory_, mvcc::CurrentStoreDir(*deps_.env, deps_.paths.member));
  }
  ASSIGN_OR_RETURN(const bool has_space, HasSpaceForSecondStore(index));
  ASSIGN_OR_RETURN(const bool fits, has_space ? HasMemoryForSecondStore(index) : false);
  if (fits) {
    const Status built = Build(index);
    if (!absl::IsResourceExhausted(built)) return built;
  }
  LOG_WARN(
      "cannot fit a second RocksDB backend; removing the current one first, and rejecting reads "
      "until the new one is built",
      {"lacking", has_space && !fits ? "memory" : "disk space"}, {"path", deps_.paths.member},
      {"index", index.value()});
  RETURN_IF_ERROR(ReleasePrevious());
  return BuildAlone(index);
}

StatusOr<bool> StoreExchange::HasSpaceForSecondStore(Index index) const {
  ASSIGN_OR_RETURN(const auto received, FindReceivedSnapshot(*deps_.env, deps_.paths, index));
  if (received && received->is_checkpoint) return true;  // The new store shares its files.
  const std::string database = JoinPath(deps_.paths.snap, wal::snap::SnapDbName(index));
  ASSIGN_OR_RETURN(const FileInfo info, deps_.env->Stat(database));
  ASSIGN_OR_RETURN(const uint64_t free, deps_.env->FreeBytes(deps_.paths.member));
  return free >= info.size + deps_.reserve_bytes;
}

StatusOr<bool> StoreExchange::HasMemoryForSecondStore(Index index) const {
  if (!deps_.memory->exists()) return true;
  ASSIGN_OR_RETURN(const auto received, FindReceivedSnapshot(*deps_.env, deps_.paths, index));
  if (!received) return true;  // Build reports it.
  const mvcc::BackendOptions checkpoint{
      .env = deps_.env, .directory = received->path, .read_only = true};
  ASSIGN_OR_RETURN(const auto snapshot, received->is_checkpoint
                                            ? mvcc::OpenBackend(checkpoint)
                                            : OpenBoltBackend(*deps_.env, received->path));
  ASSIGN_OR_RETURN(const int64_t bytes, mvcc::Store::EstimateMemory(*snapshot));
  if (deps_.memory->HasCapacityFor(bytes + kBuildBufferBytes)) return true;
  // The value cache must not decide this, and this thread need not wait for CacheSizer.
  const std::shared_ptr<mvcc::Store> store = deps_.state->store().Get();
  store->SetCacheCapacity(0);
  while (store->DropCachedRows()) {
  }
  ReturnFreePages();
  return deps_.memory->HasCapacityFor(bytes + kBuildBufferBytes);
}

Status StoreExchange::Build(Index index) {
  FAILPOINT(applyBeforeOpenSnapshot);
  ASSIGN_OR_RETURN(auto backend,
                   InstallReceivedDatabase(*deps_.env, deps_.paths, deps_.identity, index));
  LOG_INFO("applySnapshot: opened snapshot backend");
  FAILPOINT(applyAfterOpenSnapshot);
  std::string former =
      std::exchange(directory_, mvcc::StoreDirPath(deps_.paths.member, index.value()));
  if (!former.empty() && former != directory_) {
    absl::MutexLock lock(&mutex_);
    former_.emplace_back(deps_.state->store_lifetime(), std::move(former));
  }
  return deps_.state->Replace(std::move(backend));
}

Status StoreExchange::ReleasePrevious() {
  RETURN_IF_ERROR(mvcc::DisownStoreDir(*deps_.env, deps_.paths.member));
  {
    absl::MutexLock lock(&mutex_);
    former_.emplace_back(deps_.state->store_lifetime(), std::exchange(directory_, {}));
  }
  RETURN_IF_ERROR(deps_.state->UsePlaceholderStore());
  databases_.EndAll();
  deps_.on_store_released();
  return absl::OkStatus();
}

Status StoreExchange::BuildAlone(Index index) {
  if (!RemovePrevious()) return absl::UnavailableError("the previous backend still has readers");
  const TimePoint now = deps_.clock->Now();
  ASSIGN_OR_RETURN(const uint64_t free, deps_.env->FreeBytes(deps_.paths.member));
  const bool may_fit = free > refused_with_bytes_ || free >= Env::kUnlimitedBytes ||
                       now >= retry_at_ + kRetryWithoutMoreSpace;
  if (!refusal_.ok() && (now < retry_at_ || !may_fit)) return refusal_;
  ReturnFreePages();
  refusal_ = Build(index);
  if (!absl::IsResourceExhausted(refusal_)) return std::exchange(refusal_, absl::OkStatus());
  refused_with_bytes_ = free;
  retry_at_ = deps_.clock->Now() + kRetryInterval;
  return refusal_;
}

// Removes only the directories of replaced stores, because the apply stage may be building a new
// store beside them. The lock is held throughout, so that an empty list implies that the space is
// free.
bool StoreExchange::RemovePrevious() {
  absl::MutexLock lock(&mutex_);
  std::erase_if(former_, [this](const auto& former) {
    const auto& [store, directory] = former;
    if (!store.expired()) return false;
    const Status removed = mvcc::RemoveStoreTree(*deps_.env, directory);
    if (removed.ok()) LOG_INFO("removed the previous RocksDB backend", {"path", directory});
    // The next start removes any leftovers.
    if (!removed.ok())
      LOG_WARN("failed to remove the previous RocksDB backend", {"error", removed});
    return true;
  });
  return former_.empty();
}

}  // namespace kvorum::server
