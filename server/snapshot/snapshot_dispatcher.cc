#include "server/snapshot/snapshot_dispatcher.h"

#include <memory>
#include <utility>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "server/exit_on_corruption.h"
#include "server/snapshot/checkpoint_source.h"

namespace kvorum::server {
namespace {

metrics::Counter& SnapshotFallbacks(const char* reason) {
  return metrics::Default().AddCounter(
      "kvorum_snapshot_fallbacks_total",
      "The number of times that a snapshot was sent as a bbolt file instead of a checkpoint.",
      {{"reason", reason}});
}
metrics::Counter& unsupported_fallbacks = SnapshotFallbacks("unsupported");
metrics::Counter& unreadable_fallbacks = SnapshotFallbacks("unreadable");
metrics::Counter& rejected_fallbacks = SnapshotFallbacks("rejected");
metrics::Counter& no_space_fallbacks = SnapshotFallbacks("no_space");

}  // namespace

void SnapshotDispatcher::Send(const raft::Message& message) {
  const MemberId to = message.to;
  pacer_.OnBegun(to);
  {
    absl::MutexLock lock(&mutex_);
    failures_[to].idle_since.reset();
  }
  if (deps_.peers == nullptr || deps_.is_removed(to)) {
    return OnFailed(to, absl::NotFoundError("the member is not a peer"));
  }
  if (deps_.bbolt_only) return SendBboltFile(message);
  deps_.peers->SendCheckpoint(to, NewCheckpointSource(*deps_.store, message, deps_.term),
                              [this, message](const peer::CheckpointResult& result) {
                                OnCheckpointEnded(message, result);
                              });
}

void SnapshotDispatcher::OnCheckpointEnded(const raft::Message& message,
                                           const peer::CheckpointResult& result) {
  using Kind = peer::CheckpointResult::Kind;
  const MemberId to = message.to;
  switch (result.kind) {
    case Kind::kSent:
      return OnSnapshotSent(to, true);
    case Kind::kFailed:
      return OnFailed(to, result.error);
    case Kind::kInterrupted:
      pacer_.OnBegun(to);  // The next attempt repeats little, so it need not wait long.
      return OnFailed(to, result.error);
    case Kind::kUnsupported:
      unsupported_fallbacks.Add();
      return SendBboltFile(message);
    case Kind::kNoSpace:
      // A bbolt file is clearly smaller only if the files hold many compacted records.
      if (std::cmp_less_equal(result.total_bytes / 5 * 4,
                              deps_.store->Get()->size_in_use_bytes())) {
        return OnFailed(to, result.error);
      }
      no_space_fallbacks.Add();
      break;
    case Kind::kUnreadable:
      unreadable_fallbacks.Add();
      break;
    case Kind::kRejected:
      rejected_fallbacks.Add();
      break;
  }
  LOG_WARN("cannot send a snapshot as a checkpoint; sending a bbolt file instead",
           {"to", HexId(to)}, {"error", result.error});
  SendBboltFile(message);
}

void SnapshotDispatcher::SendBboltFile(const raft::Message& message) {
  auto take = [this, message] {
    // A member can be elected while it still builds its own backend from a snapshot.
    const std::shared_ptr<mvcc::Store> store = deps_.store->GetReadable();
    if (store == nullptr) {
      return OnBboltFileTaken(message, absl::UnavailableError("the backend is being rebuilt"));
    }
    TakeDatabaseSnapshot(store, deps_.run_read, [this, message](StatusOr<DatabaseSnapshot> taken) {
      OnBboltFileTaken(message, std::move(taken));
    });
  };
  if (!deps_.run_read(std::move(take))) {
    OnFailed(message.to, absl::UnavailableError("the read pool is full"));
  }
}

void SnapshotDispatcher::OnBboltFileTaken(raft::Message message, StatusOr<DatabaseSnapshot> taken) {
  if (!taken.ok()) {
    ExitIfStoreDamaged(taken.status());
    LOG_ERROR("failed to create a snapshot for a peer", {"to", HexId(message.to)},
              {"error", taken.status()});
    return OnFailed(message.to, absl::InternalError("the snapshot could not be created"));
  }
  message.snapshot = std::move(taken->snapshot);
  deps_.peers->SendSnapshot(std::move(message), std::move(taken->source));
}

void SnapshotDispatcher::OnSnapshotSent(MemberId to, bool ok) {
  if (!ok) return OnFailed(to, absl::UnavailableError("the member has not accepted a bbolt file"));
  {
    absl::MutexLock lock(&mutex_);
    failures_.erase(to);
    deps_.conditions->Clear(ConditionType::kSnapshotFailing, HexId(to));
  }
  pacer_.OnTaken(to);
  deps_.report(to, true);
}

void SnapshotDispatcher::OnFailed(MemberId to, const Status& error) {
  {
    absl::MutexLock lock(&mutex_);
    Failures& failures = failures_[to];
    failures.idle_since = deps_.clock->Now();
    if (++failures.count >= kFailuresToReport) {
      deps_.conditions->Raise(
          {.type = ConditionType::kSnapshotFailing,
           .subject = HexId(to),
           .members = {to},
           .detail = StrCat(failures.count,
                            " attempts have failed, the last with: ", ToStd(error.message()))});
    }
  }
  pacer_.OnFailed(to);
}

TimePoint SnapshotDispatcher::Step(TimePoint now) {
  std::map<MemberId, Failures> known;
  {
    absl::MutexLock lock(&mutex_);
    known = failures_;
  }
  for (const auto& [id, failures] : known) {
    const bool forgotten = failures.idle_since && now - *failures.idle_since >= kForgetAfter;
    if (!forgotten && deps_.leads() && !deps_.is_removed(id)) continue;
    absl::MutexLock lock(&mutex_);
    failures_.erase(id);
    deps_.conditions->Clear(ConditionType::kSnapshotFailing, HexId(id));
  }
  return now + kStepInterval;
}

}  // namespace kvorum::server
