#include "ctl/restore/apply.h"

#include <algorithm>
#include <map>
#include <span>
#include <vector>

namespace kvorum::ctl::restore {
namespace {

// These fit the defaults of --max-txn-ops and --max-request-bytes.
constexpr size_t kBatchKeysMax = 128;
constexpr size_t kBatchBytesMax = 1 << 20;

using Batch = std::vector<Difference*>;

Batch PendingOf(Plan* plan) {
  Batch pending;
  for (Difference& difference : plan->differences) {
    if (difference.state == State::kPending) pending.push_back(&difference);
  }
  return pending;
}

Status CheckLeases(Cluster& cluster, const Batch& batch) {
  std::map<int64_t, bool> alive;
  for (Difference* difference : batch) {
    if (difference->lease == 0) continue;
    const auto [lease, is_new] = alive.try_emplace(difference->lease);
    if (is_new) {
      ASSIGN_OR_RETURN(lease->second, cluster.IsLeaseAlive(lease->first));
    }
    if (!lease->second) difference->state = State::kLeaseExpired;
  }
  return absl::OkStatus();
}

etcdserverpb::TxnRequest GuardedTxn(const Batch& batch) {
  etcdserverpb::TxnRequest txn;
  for (const Difference* difference : batch) {
    etcdserverpb::Compare* const guard = txn.add_compare();
    guard->set_key(difference->key);
    guard->set_target(etcdserverpb::Compare::MOD);
    guard->set_result(etcdserverpb::Compare::EQUAL);
    guard->set_mod_revision(difference->guard);
    if (difference->kind == Kind::kNewer) {
      txn.add_success()->mutable_request_delete_range()->set_key(difference->key);
    } else {
      etcdserverpb::PutRequest* const put = txn.add_success()->mutable_request_put();
      put->set_key(difference->key);
      put->set_value(difference->value);
      put->set_lease(difference->lease);
    }
    txn.add_failure()->mutable_request_range()->set_key(difference->key);
  }
  return txn;
}

// Returns the state of a difference, given what a transaction with a failed guard has read.
State StateAfterFailedGuard(const Difference& difference, const etcdserverpb::RangeResponse& read) {
  const mvccpb::KeyValue* const now = read.kvs().empty() ? nullptr : &read.kvs(0);
  if ((now == nullptr ? 0 : now->mod_revision()) == difference.guard) return State::kPending;
  const bool as_wanted =
      difference.kind == Kind::kNewer
          ? now == nullptr
          : now != nullptr && now->value() == difference.value && now->lease() == difference.lease;
  return difference.ambiguous && as_wanted ? State::kWritten : State::kConflict;
}

bool AllPending(const Batch& batch) {
  return std::ranges::all_of(batch, [](const auto* d) { return d->state == State::kPending; });
}

class BatchWriter {
 public:
  explicit BatchWriter(Cluster& cluster) : cluster_(cluster) {}

  Status WriteAll(std::span<Difference* const> rest) {
    // Each round settles at least one key, or makes the next batch smaller.
    while (true) {
      while (!rest.empty() && rest.front()->state != State::kPending) rest = rest.subspan(1);
      if (rest.empty()) return absl::OkStatus();
      RETURN_IF_ERROR(Write(NextBatch(rest)));
    }
  }

 private:
  Batch NextBatch(std::span<Difference* const> rest) const {
    Batch batch;
    size_t bytes = 0;
    for (Difference* difference : rest) {
      if (difference->state != State::kPending) continue;
      // The key appears in the guard, the write and the read.
      bytes += 3 * difference->key.size() + difference->value.size();
      if (!batch.empty() && (batch.size() == keys_max_ || bytes > kBatchBytesMax)) break;
      batch.push_back(difference);
    }
    return batch;
  }

  Status Write(const Batch& batch) {
    bool ambiguous = false;
    const StatusOr<etcdserverpb::TxnResponse> response =
        cluster_.Txn(GuardedTxn(batch), &ambiguous);
    // etcd applies the transaction that crosses the quota, and then reports an error.
    ambiguous |= response.status().message() == "etcdserver: mvcc: database space exceeded";
    for (Difference* difference : batch) difference->ambiguous |= ambiguous;
    if (!response.ok()) return Recover(batch, response.status());
    if (response->succeeded()) {
      for (Difference* difference : batch) difference->state = State::kWritten;
      if (++successes_ % kSuccessesToGrow == 0) keys_max_ = std::min(2 * keys_max_, kBatchKeysMax);
      return absl::OkStatus();
    }
    if (static_cast<size_t>(response->responses_size()) == batch.size()) {
      int index = 0;
      for (Difference* difference : batch) {
        difference->state =
            StateAfterFailedGuard(*difference, response->responses(index++).response_range());
      }
    }
    if (!AllPending(batch)) return absl::OkStatus();
    return absl::InternalError("the server rejected a transaction although no key has changed");
  }

  // Returns OK if the keys that remain pending can be sent again.
  Status Recover(const Batch& batch, const Status& error) {
    if (!IsLeaseNotFound(error) && !IsTooLarge(error)) return error;
    if (batch.size() == 1) {
      batch.front()->state = IsTooLarge(error) ? State::kTooLarge : State::kLeaseExpired;
      return absl::OkStatus();
    }
    if (IsLeaseNotFound(error)) RETURN_IF_ERROR(CheckLeases(cluster_, batch));
    if (AllPending(batch)) {
      keys_max_ = batch.size() / 2;
      successes_ = 0;
    }
    return absl::OkStatus();
  }

  // Batches grow again, so that a few large values do not slow down all later keys.
  static constexpr size_t kSuccessesToGrow = 16;

  Cluster& cluster_;
  size_t keys_max_ = kBatchKeysMax;
  size_t successes_ = 0;
};

}  // namespace

Status SkipExpiredLeases(Cluster& cluster, Plan* plan) {
  return WithContext(CheckLeases(cluster, PendingOf(plan)), "cannot look up a lease");
}

Status ApplyPlan(Cluster& cluster, Plan* plan) {
  const Batch pending = PendingOf(plan);
  return BatchWriter(cluster).WriteAll(pending);
}

}  // namespace kvorum::ctl::restore
