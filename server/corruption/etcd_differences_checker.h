#pragma once
// EtcdDifferencesChecker: compares this member's keys with its peers' after it has applied an
// entry that etcd applies differently (server/apply/etcd_differences.h).
//
// Such an entry is harmless if all members run kvorum, but a peer may have run etcd when it applied
// the entry. The checker therefore raises the CORRUPT alarm only on proof: a peer has another hash
// at the same revision, or a revision that this member lacks after a linearizable read. Differing
// permissions change the keys only at some later write, so checks continue until the process exits,
// at intervals that double from kFirstInterval to kMaxInterval.
//
// Threads: Step on the timers; it never blocks. Arm on any thread.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/types.h"
#include "proto/rpc.pb.h"
#include "server/corruption/peer_hashes.h"
#include "server/stages/job_stage.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {

class EtcdDifferencesChecker final : public Job {
 public:
  static constexpr Duration kFirstInterval = std::chrono::seconds(1);
  static constexpr Duration kMaxInterval = std::chrono::minutes(10);

  // Everything must outlive the checker, and the checker must outlive the calls in progress.
  struct Deps {
    PeerHashes* peers = nullptr;
    // Waits until everything that is committed now has been applied.
    std::function<void(OnDone)> catch_up;
    // Runs work that may block. Returns false if the work was not accepted.
    std::function<bool(std::function<void()>)> run_on_pool;
    // Hashes this member's keys up to a revision. Blocks.
    std::function<Error(Revision, etcdserverpb::HashKVResponse*)> hash;
    // Returns true if this member is known to have had a key at a revision. Blocks.
    std::function<bool(Revision)> has_keys;
    // Proposes the CORRUPT alarm for this member.
    std::function<void()> raise_corrupt;
  };
  explicit EtcdDifferencesChecker(Deps deps) : deps_(std::move(deps)) {}

  // Starts the checks, or restarts them at the shortest interval.
  void Arm();
  // Returns the number of checks that have ended. Thread-safe.
  uint64_t checks() const { return checks_.load(); }

  TimePoint Step(TimePoint now) override;

 private:
  void OnPeerHashes(std::vector<PeerHash> responses);
  bool DiffersFrom(const PeerHash& peer) const;
  void EndCheck();

  const Deps deps_;
  std::atomic<bool> armed_ = false;
  std::atomic<bool> checking_ = false;
  std::atomic<uint64_t> checks_ = 0;

  // Used only by Step.
  Backoff interval_;  // Inactive until the first Arm.
  TimePoint check_at_ = TimePoint::max();
};

}  // namespace kvorum::server
