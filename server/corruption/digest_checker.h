#pragma once
// DigestChecker periodically compares this member's state with that of every other member, and
// reports differences through StateDifferences. It never raises an alarm or proposes an entry, and
// it needs no leader to compare digests. It quarantines this member if a majority of the voters has
// one state and this member has another.
//
// Each round requests every peer's digest report (server/peer/digest_report.h) and compares each
// part at the newest index that both members have. These checks cover what digests cannot:
//
//   - A peer may have applied entries that the rest of the cluster has lost, so that no common
//     index shows a difference. If this member has not reached a peer's position one round later,
//     it makes a linearizable read. A position that it still lacks was never committed here.
//   - etcd and earlier releases have no digest. Once per `hash_interval` they are asked for the
//     hash of the last compaction, and the revision in the response is their position. A peer that
//     has not stored that hash reads all its records, during which etcd cannot apply entries. The
//     request is therefore repeated only if the last response came from the stored hash.
//
// Threads: Step runs on the `timers` thread and never blocks.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "mvcc/store/hash.h"
#include "server/conditions.h"
#include "server/corruption/state_differences.h"
#include "server/health/quarantine.h"
#include "server/member.h"
#include "server/peer/digest_report.h"
#include "server/peer/handler.h"
#include "server/stages/job_stage.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {

class DigestChecker final : public Job {
 public:
  // Everything must outlive the checker, and the checker must outlive the calls in progress. Each
  // function that takes a callback calls it exactly once, on any thread, within a bounded time.
  struct Deps {
    MemberId self;
    Duration interval;  // From the end of one round to the start of the next. Must be positive.
    Duration hash_interval;
    Conditions* conditions = nullptr;
    Quarantine* quarantine = nullptr;
    std::function<std::vector<MemberInfo>()> members;
    std::function<peer::DigestReport()> own_report;
    std::function<Index()> committed;
    std::function<bool()> is_ahead;  // See OwnFacts::ahead.
    // Returns the hash of the latest compaction, or nullopt if this member has none.
    std::function<std::optional<mvcc::CompactionHash>()> compaction_hash;
    // See Peers::QueryDigest and Peers::HashKv.
    std::function<void(const MemberInfo&, peer::Completion<peer::DigestReport>)> query_digest;
    std::function<void(const MemberInfo&, Revision, peer::Completion<peer::HashKvResult>)>
        query_hash;
    // Waits until everything that is committed now has been applied.
    std::function<void(OnDone)> catch_up;
  };
  explicit DigestChecker(Deps deps)
      : deps_(std::move(deps)), differences_(deps_.self, deps_.conditions) {}

  TimePoint Step(TimePoint now) override;

 private:
  // The results of one round's requests.
  struct Round {
    size_t pending = 0;
    std::map<MemberId, peer::DigestReport> reports;
    std::set<MemberId> without_digest;
    std::optional<mvcc::CompactionHash> own_hash;
    std::map<MemberId, peer::HashKvResult> hashes;
    bool caught_up = false;
  };
  // The voters at the end of a round.
  struct Voters {
    std::set<MemberId> ids;
    size_t quorum() const { return ids.size() / 2 + 1; }
  };

  void Begin(TimePoint now);
  void ExpectResponse();
  // Calls `record` with the lock held. The last response ends the round.
  void OnResponse(const std::function<void(Round&)>& record);
  bool IsAnyPeerAhead() const;

  void End(const Round& round);
  // Returns the members that are known to have this member's state, including itself.
  std::set<MemberId> CompareDigests(const Round& round, const peer::DigestReport& own,
                                    const Voters& voters);
  void CompareHashes(const Round& round, const Voters& voters, std::set<MemberId>* agreeing);
  void ComparePositions(const Round& round, const Voters& voters,
                        const std::set<MemberId>& agreeing);
  // Returns the majority that outvotes this member, or nothing.
  std::set<MemberId> FindMajority(const Round& round, const peer::DigestReport& own,
                                  const Voters& voters) const;
  void UpdateQuarantine(const Round& round, const peer::DigestReport& own, const Voters& voters);
  // Returns `peer` if a majority of the voters is in `agreeing`, and otherwise nothing.
  static std::set<MemberId> Outvote(MemberId peer, const Voters& voters,
                                    const std::set<MemberId>& agreeing);

  const Deps deps_;

  // Used only by Step.
  StateDifferences differences_;
  bool running_ = false;
  std::optional<TimePoint> round_at_;  // Unset before the first Step.
  TimePoint hashes_at_;
  // For each peer, the last revision whose hash it was asked for and may not have stored.
  std::map<MemberId, Revision> costly_hashes_;
  // These hold the peers' reports of the previous round.
  std::set<MemberId> without_digest_;
  std::map<MemberId, Index> peer_indexes_;
  std::map<MemberId, Revision> peer_revisions_;

  absl::Mutex mutex_;
  Round round_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
