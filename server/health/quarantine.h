#pragma once
// Quarantine holds the proof that this member's data is not its cluster's, and keeps it across
// restarts. server/own_facts.h decides what the member then refuses. There are two kinds of proof:
//
//   - The member bootstrapped empty, and a peer that has never run in its cluster rejects it
//     (server/calls/directory_id_check.h).
//   - A majority of the voters has one state, and this member has another
//     (server/corruption/digest_checker.h).
//
// A restart would otherwise forget the proof until the peers respond and the digest is rebuilt. The
// file member/QUARANTINE exists only during a quarantine. Format 1 is text, with numbers in hex:
//
//   kvorum quarantine 1
//   rejected <peer ID> 0               one line per peer, in the order of the IDs
//   outvoted <peer ID> <Raft index>    likewise
//   <CRC-32C of the lines above>
//
// Threads: Step runs on the maintenance thread. The rest does no I/O, and runs on any thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/files/env.h"
#include "server/conditions.h"
#include "server/datadir/state_file.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class Quarantine final : public Job {
 public:
  // During a quarantine, the interval between checks of the membership.
  static constexpr Duration kInterval = std::chrono::milliseconds(500);

  struct Proof {
    std::set<MemberId> rejected_by;
    std::set<MemberId> outvoted_by;
    Index outvoted_at;  // This member's applied index when it was first outvoted.

    friend bool operator==(const Proof&, const Proof&) = default;
  };
  // Is called after each change, with a lock held.
  using Listener = std::function<void(bool rejected, bool outvoted)>;

  // Reads the file in `member_dir`, and reports its contents as a change. The references must
  // outlive this object.
  Quarantine(Env& env, const std::string& member_dir, const Membership& membership,
             Conditions& conditions, Listener listener);

  Proof proof() const;
  // A rejection lasts until it is withdrawn, or the peer is removed or has published here.
  void AddRejection(MemberId peer);
  void WithdrawRejection(MemberId peer);
  // This lasts until a withdrawal leaves fewer of `majority` than a quorum, or all of them are
  // removed. A removal alone does not disprove the difference.
  void SetOutvoted(std::set<MemberId> majority, Index applied);
  void WithdrawVote(MemberId peer);

  // Checks the membership, and writes the file. Call RunSoon after a membership change.
  TimePoint Step(TimePoint now) override;

 private:
  void Change(const std::function<void(Proof&)>& change);
  void Report() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasRun(MemberId peer) const;

  StateFile file_;
  const Membership& membership_;
  Conditions& conditions_;
  const Listener listener_;
  Proof saved_;  // The contents of the file. Used only by Step.

  mutable absl::Mutex mutex_;
  Proof proof_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
