#pragma once
// PeriodicChecker: implements --corrupt-check-time, with which the leader periodically compares all
// of its keys with its peers'. The leader hashes its store, requests each peer's hash at that
// revision, waits until it has applied all committed entries, and hashes again. It raises the
// CORRUPT alarm for at most one member per round:
//
//   - for itself, if its two hashes of the same revision differ;
//   - for a peer whose revision or compact revision is ahead of the leader's, or whose hash differs
//     at the same compact revision.
//
// A peer that does not respond is skipped. Hashing reads all keys, so it runs on the read pool.
//
// Threads: Step runs on the `timers` thread and never blocks. Follows etcd
// server/etcdserver/corrupt.go PeriodicCheck, server/etcdserver/server.go monitorKVHash.

#include <atomic>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "mvcc/store/hash.h"
#include "server/corruption/peer_hashes.h"
#include "server/stages/job_stage.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {

class PeriodicChecker final : public Job {
 public:
  // The hash of all local keys at the current revision, which `hash.revision` reports.
  struct OwnHash {
    Error error = Error::kOk;  // `hash` is valid only if this is kOk.
    mvcc::CompactionHash hash;
  };

  // Everything must outlive the checker, and the checker must outlive the calls in progress. Each
  // function that takes a callback calls it exactly once, on any thread, within a bounded time.
  struct Deps {
    MemberId self;
    Duration interval;  // Must be positive.
    std::function<bool()> leads;
    std::function<void(std::function<void(OwnHash)>)> hash;
    PeerHashes* peers = nullptr;  // Null if there are no other members.
    // Waits until everything that is committed now has been applied.
    std::function<void(OnDone)> catch_up;
    // Proposes the CORRUPT alarm for the given member.
    std::function<void(MemberId)> raise_corrupt;
  };
  explicit PeriodicChecker(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;

 private:
  // The steps of a round, in order. Each one starts the next.
  void HashFirst();
  void QueryPeers();
  void CatchUp();
  void HashAgain();
  void Compare(const mvcc::CompactionHash& second);
  void Fail(Error error);
  void End();

  const Deps deps_;

  // Used only by Step.
  std::optional<TimePoint> round_at_;  // Unset before the first Step.
  bool running_ = false;

  // The state of the current round.
  mvcc::CompactionHash first_;
  std::vector<PeerHash> responses_;
  std::atomic<bool> ended_ = false;
};

}  // namespace kvorum::server
