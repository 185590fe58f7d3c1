#include "server/lease/lessor.h"

#include <algorithm>
#include <queue>
#include <utility>

#include "base/log/log.h"
#include "base/mix.h"

namespace kvorum::server {
namespace {

void CallAll(const std::vector<LeaseShard::Callback>& callbacks) {
  for (const auto& callback : callbacks) callback();
}

}  // namespace

int64_t MinLeaseTtlSeconds(uint64_t election_ticks, Duration heartbeat) {
  const Duration shortest = static_cast<int64_t>(3 * election_ticks / 2) * heartbeat;
  return std::chrono::ceil<std::chrono::seconds>(shortest).count();
}

Lessor::Lessor(const Clock* clock, LessorOptions options)
    : clock_(clock), options_(std::move(options)) {
  for (int i = 0; i < 1 << kShardBits; ++i) {
    shards_.push_back(std::make_unique<LeaseShard>(options_));
  }
}

// Uses different hash bits than the shards' hash tables.
size_t Lessor::ShardNumber(LeaseId id) {
  const uint64_t mixed = static_cast<uint64_t>(id.value()) * 0x9e3779b97f4a7c15;
  return mixed >> (64 - kShardBits);
}

LeaseShard& Lessor::ShardOf(LeaseId id) const { return *shards_[ShardNumber(id)]; }

// ---- Apply thread -------------------------------------------------------------------------------

// Replaces a group of shards at a time, so that a second copy of all leases is never in memory.
Status Lessor::Recover(mvcc::Backend& backend) {
  const size_t groups = size() == 0 ? 1 : 8;
  size_t count = 0;
  uint64_t digest = 0;
  for (size_t group = 0; group < groups; ++group) {
    RETURN_IF_ERROR(RecoverShards(backend, group, groups, &count, &digest));
  }
  digest_ = digest;
  while (!large_leases_.empty()) SetRevocationBytes(large_leases_.begin()->first, 0);
  size_.store(count, std::memory_order_relaxed);
  return absl::OkStatus();
}

Status Lessor::RecoverShards(mvcc::Backend& backend, size_t group, size_t groups, size_t* count,
                             uint64_t* digest) {
  std::vector<LeaseShard::Leases> leases(shards_.size());
  auto rows = backend.NewIterator(mvcc::Bucket::kLease, {}, {}, mvcc::Reading::kScan);
  for (; rows->Valid(); rows->Next()) {
    std::optional<Lease> row = DecodeLease(rows->value());
    if (!row) return absl::DataLossError("cannot parse a record in bucket lease");
    row->ttl_seconds = std::max(row->ttl_seconds, options_.min_ttl_seconds);
    const LeaseId id = row->id;
    const size_t shard = ShardNumber(id);
    if (shard % groups != group) continue;
    if (leases[shard].insert_or_assign(id, *std::move(row)).second) *digest += Mix(id.value());
  }
  RETURN_IF_ERROR(rows->status(), "failed to load leases");

  std::vector<LeaseShard::Callback> waiting;
  {
    absl::MutexLock lock(&role_mutex_);
    for (size_t shard = group; shard < shards_.size(); shard += groups) {
      *count += leases[shard].size();
      for (auto& callback : shards_[shard]->Replace(std::move(leases[shard]), clock_->Now())) {
        waiting.push_back(std::move(callback));
      }
    }
  }
  CallAll(waiting);
  return absl::OkStatus();
}

LeaseGrantResult Lessor::Grant(LeaseId id, int64_t ttl_seconds, mvcc::Batch& batch) {
  if (id == LeaseId(0)) return {.error = Error::kLeaseNotFound};
  if (ttl_seconds > kMaxLeaseTtlSeconds) return {.error = Error::kLeaseTtlTooLarge};
  Lease lease;
  lease.id = id;
  lease.ttl_seconds = std::max(ttl_seconds, options_.min_ttl_seconds);
  const std::string row = EncodeLease(lease);
  const int64_t effective = lease.ttl_seconds;
  if (!ShardOf(id).Insert(std::move(lease), clock_->Now())) return {.error = Error::kLeaseExists};
  size_.fetch_add(1, std::memory_order_relaxed);
  digest_ += Mix(id.value());
  batch.Put(mvcc::Bucket::kLease, EncodeLeaseKey(id), row);
  return {.ttl_seconds = effective};
}

LeaseRevokeResult Lessor::Revoke(LeaseId id, mvcc::Batch& batch) {
  std::optional<LeaseShard::Removed> removed = ShardOf(id).Remove(id);
  if (!removed) return {.error = Error::kLeaseNotFound};
  size_.fetch_sub(1, std::memory_order_relaxed);
  digest_ -= Mix(id.value());
  SetRevocationBytes(id, 0);
  batch.Delete(mvcc::Bucket::kLease, EncodeLeaseKey(id));
  return {.keys = std::move(removed->lease.keys), .waiting = std::move(removed->waiting)};
}

void Lessor::Checkpoint(LeaseId id, int64_t remaining_seconds, mvcc::Batch& batch) {
  const std::optional<Lease> lease = ShardOf(id).Checkpoint(id, remaining_seconds, clock_->Now());
  if (!lease) return;
  if (options_.persist_checkpoints && !options_.persist_checkpoints()) return;
  batch.Put(mvcc::Bucket::kLease, EncodeLeaseKey(id), EncodeLease(*lease));
}

void Lessor::Attach(LeaseId id, std::string_view key) {
  const std::optional<int64_t> bytes = ShardOf(id).Attach(id, key);
  if (bytes) return SetRevocationBytes(id, *bytes);
  LOG_WARN("a key is attached to a lease that does not exist", {"lease-id", HexId(id.value())});
}

void Lessor::Detach(LeaseId id, std::string_view key) {
  SetRevocationBytes(id, ShardOf(id).Detach(id, key).value_or(0));
}

void Lessor::ReportRevocationBytes(std::function<void(int64_t)> listener) {
  on_revocation_bytes_ = std::move(listener);
  ReportLargestLease();
}

void Lessor::SetRevocationBytes(LeaseId id, int64_t bytes) {
  const auto found = large_leases_.find(id);
  if (found == large_leases_.end() && bytes == 0) return;
  if (found != large_leases_.end()) {
    revocation_bytes_.erase(revocation_bytes_.find(found->second));
    large_leases_.erase(found);
  }
  if (bytes > 0) {
    large_leases_.emplace(id, bytes);
    revocation_bytes_.insert(bytes);
  }
  ReportLargestLease();
}

void Lessor::ReportLargestLease() const {
  if (!on_revocation_bytes_) return;
  on_revocation_bytes_(revocation_bytes_.empty() ? 0 : *revocation_bytes_.rbegin());
}

// ---- Role ---------------------------------------------------------------------------------------

void Lessor::Promote(Duration extend) {
  absl::MutexLock lock(&role_mutex_);
  const TimePoint now = clock_->Now();
  for (auto& shard : shards_) shard->Promote(now, extend);
  primary_.store(true, std::memory_order_release);
  promotion_to_settle_.store(true, std::memory_order_release);
}

void Lessor::Demote() {
  std::vector<LeaseShard::Callback> waiting;
  {
    absl::MutexLock lock(&role_mutex_);
    primary_.store(false, std::memory_order_release);
    for (auto& shard : shards_) {
      for (auto& callback : shard->Demote()) waiting.push_back(std::move(callback));
    }
  }
  CallAll(waiting);
}

// Skips expiries that a renewal or another promotion has changed since.
void Lessor::SettlePromotion() {
  if (!promotion_to_settle_.load(std::memory_order_relaxed)) return;
  if (!promotion_to_settle_.exchange(false, std::memory_order_acq_rel)) return;
  std::vector<ExpiryQueue::Entry> expiries;
  expiries.reserve(size());
  for (auto& shard : shards_) shard->Settle(&expiries);
  if (expiries.size() < kSpreadFromLeases) return;
  for (const auto& [id, from, to] : SpreadExpiries(std::move(expiries))) {
    ShardOf(id).PushOut(id, from, to);
  }
}

// ---- Any thread ---------------------------------------------------------------------------------

LeaseRenewResult Lessor::Renew(LeaseId id, std::function<void()> when_settled) {
  return ShardOf(id).Renew(id, clock_->Now(), options_.checkpoints, std::move(when_settled));
}

LeaseRenewResult Lessor::RenewAsIs(LeaseId id, std::function<void()> when_settled) {
  return ShardOf(id).Renew(id, clock_->Now(), /*checkpoint_first=*/false, std::move(when_settled));
}

std::vector<LeaseId> Lessor::TakeExpired(size_t limit) {
  SettlePromotion();
  std::vector<LeaseId> expired;
  const TimePoint now = clock_->Now();
  // A min-heap of the shards that have expired leases, ordered by their earliest one. Ties, which
  // are common after a promotion, go to the lower shard number.
  using Front = std::pair<TimePoint, size_t>;
  std::priority_queue<Front, std::vector<Front>, std::greater<>> fronts;
  const auto visit = [&](size_t shard) {
    if (const auto next = shards_[shard]->NextExpired(now)) fronts.emplace(*next, shard);
  };
  for (size_t shard = 0; shard < shards_.size(); ++shard) visit(shard);
  while (!fronts.empty() && expired.size() < limit) {
    const size_t shard = fronts.top().second;
    fronts.pop();
    if (const auto id = shards_[shard]->TakeExpired(now)) expired.push_back(*id);
    visit(shard);
  }
  return expired;
}

std::vector<RemainingTtl> Lessor::TakeCheckpoints(size_t max) {
  std::vector<RemainingTtl> checkpoints;
  if (!options_.checkpoints) return checkpoints;
  const TimePoint now = clock_->Now();
  for (size_t i = 0; i < shards_.size() && checkpoints.size() < max; ++i) {
    shards_[next_checkpoint_shard_]->TakeCheckpoints(now, max, &checkpoints);
    // A shard that filled the batch may have more.
    if (checkpoints.size() < max) {
      next_checkpoint_shard_ = (next_checkpoint_shard_ + 1) % shards_.size();
    }
  }
  return checkpoints;
}

std::optional<LeaseInfo> Lessor::Find(LeaseId id, bool with_keys) const {
  std::optional<LeaseInfo> info = ShardOf(id).Find(id, clock_->Now());
  if (info && with_keys) info->keys = Keys(id);
  return info;
}

std::vector<LeaseId> Lessor::Leases() const {
  std::vector<ExpiryQueue::Entry> order;
  order.reserve(size());
  for (const auto& shard : shards_) shard->List(&order);
  std::sort(order.begin(), order.end());
  std::vector<LeaseId> ids;
  ids.reserve(order.size());
  for (const auto& [expiry, id] : order) ids.push_back(id);
  return ids;
}

}  // namespace kvorum::server
