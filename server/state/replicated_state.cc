#include "server/state/replicated_state.h"

#include <utility>

#include "base/log/log.h"
#include "base/release.h"
#include "mvcc/store/placeholder_store.h"
#include "mvcc/watch/watch_stage.h"

namespace kvorum::server {
namespace {

LessorOptions TimesOf(const Config& config) {
  const auto heartbeat = std::chrono::milliseconds(config.heartbeat_interval_ms);
  return {.min_ttl_seconds = MinLeaseTtlSeconds(config.election_ticks(), heartbeat),
          .retry_interval = config.request_timeout(),
          .checkpoints = config.lease_checkpoint};
}

// Returns true from cluster version 3.6 on. Older members do not support a persisted remaining TTL
// in a lease record.
bool SupportsRemainingTtl(const std::string& cluster_version) {
  const std::optional<Release> release = ParseMajorMinor(cluster_version);
  return release && *release >= Release{.major = 3, .minor = 6};
}

// A response may use half of the limit's tolerance.
mvcc::WatchMemory WatchMemoryOf(int64_t limit, MemoryLimit* memory) {
  const auto on_cancel = [limit, memory](Revision revision, int64_t bytes) {
    memory->CountRefusal();
    LOG_WARN("cancelled a watch as compacted, because one revision's events do not fit in memory",
             {"revision", revision.value()}, {"needed-bytes", bytes},
             {"resident-bytes", ResidentBytes()}, {"memory-limit-bytes", limit});
  };
  return {.limit_bytes = limit,
          .free_bytes = [limit] { return limit - ResidentBytes() + limit / 20; },
          .on_wait = [memory] { memory->Reclaim(); },
          .on_cancel = on_cancel};
}

}  // namespace

ReplicatedState::ReplicatedState(const Config& config, const Clock& clock,
                                 std::unique_ptr<Random> random,
                                 std::unique_ptr<TokenProvider> tokens)
    : row_cache_bytes_(config.store_bounds.value_cache_bytes.value_or(
          config.MemoryFor(mvcc::StoreOptions().value_cache_bytes, 16))),
      load_batch_bytes_(config.MemoryFor(mvcc::StoreOptions().load_batch_bytes, 32)),
      counted_prefixes_(config.counted_prefixes),
      random_(std::move(random)),
      auth_(std::move(tokens)),
      lessor_(&clock, LeaseOptions(config)) {}

LessorOptions ReplicatedState::LeaseOptions(const Config& config) const {
  LessorOptions options = TimesOf(config);
  options.persist_checkpoints = [this, always = config.lease_checkpoint_persist] {
    return always || SupportsRemainingTtl(membership_->cluster_version());
  };
  return options;
}

ReplicatedState::~ReplicatedState() { SetFlushListener({}); }

StatusOr<std::unique_ptr<ReplicatedState>> ReplicatedState::Open(
    std::unique_ptr<mvcc::Backend> backend, std::unique_ptr<Membership> membership,
    const Config& config, const Clock& clock, std::unique_ptr<Random> random, MemoryLimit* memory) {
  ASSIGN_OR_RETURN(auto tokens,
                   TokenProvider::New(config.auth_token, config.auth_token_ttl, &clock));
  std::unique_ptr<ReplicatedState> state(
      new ReplicatedState(config, clock, std::move(random), std::move(tokens)));
  state->membership_ = std::move(membership);
  const mvcc::WatchOptions watch_options{
      .event_queue_bytes = config.store_bounds.watch_queue_bytes.value_or(
          config.MemoryFor(mvcc::WatchOptions().event_queue_bytes, 16)),
      .progress_interval = config.watch_progress_notify_interval};
  state->watches_ = std::make_unique<mvcc::WatchStage>(
      state->random_.get(), watch_options, WatchMemoryOf(config.memory_limit_bytes, memory));
  RETURN_IF_ERROR(state->OpenStore(std::move(backend)));
  return state;
}

Status ReplicatedState::Replace(std::unique_ptr<mvcc::Backend> backend) {
  RETURN_IF_ERROR(membership_->Load(*backend), "members");
  return OpenStore(std::move(backend));
}

Status ReplicatedState::UsePlaceholderStore() {
  ASSIGN_OR_RETURN(std::shared_ptr<mvcc::Store> placeholder,
                   mvcc::NewPlaceholderStore(*store_.Get()));
  watches_->Attach(nullptr);
  store_.SetPlaceholder(std::move(placeholder));
  return absl::OkStatus();
}

Status ReplicatedState::OpenStore(std::unique_ptr<mvcc::Backend> backend) {
  RETURN_IF_ERROR(alarms_.Load(*backend), "alarms");
  RETURN_IF_ERROR(auth_.Load(*backend), "failed to load users and roles");
  RETURN_IF_ERROR(lessor_.Recover(*backend), "leases");
  backend->SetFlushBarrier([wal = wal_progress_](Index applied) { return wal->Wait(applied); });
  backend->SetFlushListener([slot = flush_slot_] {
    absl::MutexLock lock(&slot->mutex);
    if (slot->listener) slot->listener();
  });
  const mvcc::StoreOptions options{.value_cache_bytes = row_cache_bytes_,
                                   .leases = &lessor_,
                                   .events = watches_.get(),
                                   .counted_prefixes = counted_prefixes_,
                                   .load_batch_bytes = load_batch_bytes_};
  struct Owner {
    std::shared_ptr<void> lifetime = std::make_shared<char>();  // Is destroyed after the store.
    std::unique_ptr<mvcc::Store> store;
  };
  const auto owner = std::make_shared<Owner>();
  ASSIGN_OR_RETURN(owner->store, mvcc::Store::Open(std::move(backend), options));
  store_lifetime_ = owner->lifetime;
  std::shared_ptr<mvcc::Store> store(owner, owner->store.get());
  store_.Set(store);
  watches_->Attach(mvcc::NewStoreWatchSource(std::move(store)));
  return absl::OkStatus();
}

void ReplicatedState::SetFlushListener(std::function<void()> listener) {
  absl::MutexLock lock(&flush_slot_->mutex);
  flush_slot_->listener = std::move(listener);
}

}  // namespace kvorum::server
