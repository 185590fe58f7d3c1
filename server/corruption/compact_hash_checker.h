#pragma once
// CompactHashChecker: detects members whose data has diverged by comparing compaction hashes.
//
// All members compact at the same revisions, and each hashes the key revisions that a compaction
// scans (mvcc/store/compaction.h keeps the last ten hashes). Periodically, the leader goes through
// the hashes that it has not verified yet, newest first, and requests the same hash from its peers:
//
//   - If all hashes match, the round ends. This hash and older ones are not checked again.
//   - If hashes differ, the leader raises a CORRUPT alarm for each member outside the majority, and
//     the round ends. If no hash has a majority, the alarm is for member ID 0, the whole cluster.
//   - If a peer does not respond or had a different previous compaction, the next older hash is
//     tried.
//
// A single-member cluster has nothing to compare, and only logs the check.
//
// Threads: Step runs on the `timers` thread and never blocks. Follows etcd
// server/etcdserver/corrupt.go.

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "mvcc/store/hash.h"
#include "server/corruption/peer_hashes.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class CompactHashChecker final : public Job {
 public:
  // Everything must outlive the checker, and the checker must outlive pending calls to `peers`.
  struct Deps {
    MemberId self;
    Duration interval;  // From the end of one round to the start of the next. Must be positive.
    Duration timeout;   // The timeout of a peer request. Only used for logging.
    std::function<bool()> leads;
    // Returns the retained hashes in ascending order of revision.
    std::function<std::vector<mvcc::CompactionHash>()> hashes;
    PeerHashes* peers = nullptr;  // Null if there are no other members.
    // Proposes the CORRUPT alarm for the given member.
    std::function<void(MemberId)> raise_corrupt;
  };
  explicit CompactHashChecker(Deps deps) : deps_(std::move(deps)) {}

  TimePoint Step(TimePoint now) override;

 private:
  TimePoint NextRound(TimePoint now);
  TimePoint Begin(TimePoint now);
  TimePoint QueryNext(TimePoint now);
  TimePoint End(TimePoint now);
  // Returns false if the comparison is inconclusive, so that an older hash should be tried.
  bool Compare(const mvcc::CompactionHash& own, const std::vector<PeerHash>& responses);
  bool OnEqual(const mvcc::CompactionHash& own, size_t compared, size_t peers);

  const Deps deps_;

  // Used only by Step.
  std::optional<TimePoint> round_at_;            // Unset before the first Step.
  std::vector<mvcc::CompactionHash> unchecked_;  // This round's hashes, newest first.
  size_t checked_at_ = 0;                        // How many of them have been compared.
  bool requesting_ = false;
  Revision latest_checked_{0};

  std::vector<PeerHash> responses_;  // Written before `responded_` is set.
  std::atomic<bool> responded_ = false;
};

}  // namespace kvorum::server
