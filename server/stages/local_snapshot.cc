#include "server/stages/local_snapshot.h"

#include <utility>

#include "server/fatal.h"
#include "server/membership/v2_store_json.h"

namespace kvorum::server {

LocalSnapshots::LocalSnapshots(const Options& options, const StoreSlot& store,
                               const Membership& membership,
                               std::function<void(WalStage::LocalSnapshot)> save)
    : options_(options),
      store_(store),
      membership_(membership),
      save_(std::move(save)),
      last_(options.last),
      bytes_(options.bytes_since_last) {
  OnClusterVersion();
}

bool LocalSnapshots::IsDue(Index applied) const {
  if (wanted_ || applied.value() >= wanted_at_) return true;
  if (applied <= last_) return false;
  return bytes_ >= options_.bytes || applied - last_ > options_.entries;
}

void LocalSnapshots::OnCommitted(Index applied, Term term, uint64_t bytes) {
  bytes_ += bytes;
  // A forced snapshot replaces a pending one, which predates the version change.
  if ((pending_ && !wanted_) || !IsDue(applied)) return;
  LOG_INFO("triggering snapshot", {"local-member-id", HexId(membership_.self())},
           {"local-member-applied-index", applied.value()},
           {"local-member-snapshot-index", last_.value()},
           {"local-member-snapshot-count", options_.entries}, {"snapshot-forced", wanted_.load()});
  pending_ = MembershipSnapshot(membership_, applied, term);
  const Status status = store_->backend().RequestFlush();
  if (mvcc::MayRepeat(status)) {
    pending_.reset();  // The next batch retries.
    return;
  }
  if (!status.ok()) Fatal("failed to flush the backend", {{"error", status}});
  bytes_ = 0;
  wanted_ = false;
  if (uint64_t at = wanted_at_; at <= applied.value()) {
    wanted_at_.compare_exchange_strong(at, UINT64_MAX);
  }
  OnFlushed();  // The store may already be flushed.
}

void LocalSnapshots::OnFlushed() {
  if (!pending_) return;
  const StatusOr<Index> flushed = store_->backend().FlushedIndex();
  if (mvcc::MayRepeat(flushed.status())) return;
  if (!flushed.ok()) Fatal("failed to flush the backend", {{"error", flushed.status()}});
  const Index index(pending_->metadata().index());
  if (*flushed < index) return;
  last_ = index;
  save_({.snapshot = *std::exchange(pending_, std::nullopt)});
}

void LocalSnapshots::OnInstalled(Index index) {
  pending_.reset();
  last_ = index;
  bytes_ = 0;
  OnClusterVersion();
}

}  // namespace kvorum::server
