#include "server/corruption/periodic_checker.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "server/corruption/conclusive_hash.h"

namespace kvorum::server {

using mvcc::CompactionHash;

TimePoint PeriodicChecker::Step(TimePoint now) {
  if (running_) {
    if (!ended_.load(std::memory_order_acquire)) return TimePoint::max();  // RunSoon will wake us.
    running_ = false;
  }
  // A whole interval would let frequent restarts or elections prevent every round. The longest
  // interval means "never".
  const Duration soon = deps_.interval < kLongestWait
                            ? std::min<Duration>(deps_.interval, std::chrono::minutes(5))
                            : kLongestWait;
  if (!round_at_) {
    LOG_INFO("enabled corruption checking", {"local-member-id", HexId(deps_.self)},
             {"interval", deps_.interval});
    round_at_ = now + soon;
  }
  if (now < *round_at_) return *round_at_;
  const bool leads = deps_.leads();
  round_at_ = now + (leads ? deps_.interval : soon);
  if (!leads) return *round_at_;
  running_ = true;
  ended_.store(false, std::memory_order_relaxed);
  HashFirst();
  return TimePoint::max();
}

void PeriodicChecker::HashFirst() {
  deps_.hash([this](const OwnHash& own) {
    if (own.error != Error::kOk) return Fail(own.error);
    first_ = own.hash;
    QueryPeers();
  });
}

void PeriodicChecker::QueryPeers() {
  responses_.clear();
  if (deps_.peers == nullptr) return CatchUp();
  deps_.peers->Query(first_.revision, [this](std::vector<PeerHash> responses) {
    responses_ = std::move(responses);
    CatchUp();
  });
}

void PeriodicChecker::CatchUp() {
  deps_.catch_up([this](Error error) {
    if (error != Error::kOk) return Fail(error);
    HashAgain();
  });
}

void PeriodicChecker::HashAgain() {
  deps_.hash([this](const OwnHash& own) {
    if (own.error != Error::kOk) return Fail(own.error);
    Compare(own.hash);
    End();
  });
}

void PeriodicChecker::Fail(Error error) {
  LOG_WARN("failed to check hash KV", {"error", TextOf(error)});
  End();
}

void PeriodicChecker::End() {
  ended_.store(true, std::memory_order_release);
  RunSoon();
}

// ---- Comparing the responses --------------------------------------------------------------------

namespace {

bool ChangedByItself(const CompactionHash& first, const CompactionHash& second) {
  const bool changed = second.hash != first.hash && second.revision == first.revision &&
                       second.compacted == first.compacted;
  if (changed) {
    LOG_WARN("found hash mismatch", {"revision-1", first.revision.value()},
             {"compact-revision-1", first.compacted.value()}, {"hash-1", first.hash},
             {"revision-2", second.revision.value()},
             {"compact-revision-2", second.compacted.value()}, {"hash-2", second.hash});
  }
  return changed;
}

// REQUIRES: peer.hash is set.
bool IsAhead(const CompactionHash& leader, const PeerHash& peer) {
  const bool by_revision = peer.current > leader.revision;
  if (by_revision) {
    LOG_WARN("revision from follower must be less than or equal to leader's",
             {"leader-revision", leader.revision.value()},
             {"follower-revision", peer.current.value()}, {"follower-peer-id", HexId(peer.id)});
  }
  const bool by_compaction = peer.hash->compacted > leader.compacted;
  if (by_compaction) {
    LOG_WARN("compact revision from follower must be less than or equal to leader's",
             {"leader-compact-revision", leader.compacted.value()},
             {"follower-compact-revision", peer.hash->compacted.value()},
             {"follower-peer-id", HexId(peer.id)});
  }
  return by_revision || by_compaction;
}

// REQUIRES: peer.hash is set, and was computed at the revision of `first`.
bool IsDifferent(const CompactionHash& first, const CompactionHash& second, const PeerHash& peer) {
  if (peer.hash->compacted != first.compacted || peer.hash->hash == first.hash) return false;
  if (!IsConclusive(first)) {
    LOG_WARN("ignored different hash values; without keys, they depend on compaction progress",
             {"revision", first.revision.value()}, {"follower-peer-id", HexId(peer.id)});
    return false;
  }
  LOG_WARN("same compact revision then hashes must match",
           {"leader-compact-revision", second.compacted.value()}, {"leader-hash", first.hash},
           {"follower-compact-revision", peer.hash->compacted.value()},
           {"follower-hash", peer.hash->hash}, {"follower-peer-id", HexId(peer.id)});
  return true;
}

}  // namespace

void PeriodicChecker::Compare(const CompactionHash& second) {
  std::optional<MemberId> corrupt;
  if (ChangedByItself(first_, second)) corrupt = deps_.self;
  size_t checked = 0;
  for (const PeerHash& peer : responses_) {
    if (!peer.hash) continue;
    ++checked;
    const bool ahead = IsAhead(second, peer);
    const bool different = IsDifferent(first_, second, peer);
    if ((ahead || different) && !corrupt) corrupt = peer.id;
  }
  if (corrupt) deps_.raise_corrupt(*corrupt);
  LOG_INFO("finished peer corruption check", {"number-of-peers-checked", checked});
}

}  // namespace kvorum::server
