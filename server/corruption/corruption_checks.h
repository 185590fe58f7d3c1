#pragma once
// CorruptionChecks: the checks that this member's settings ask for, wired to the server: the one at
// a start (initial_check.h), that of all data (periodic_checker.h) and that of compactions
// (compact_hash_checker.h).
//
// Threads: CheckAtStart and AddJobs before the stages start; the checks run on the timers and the
// read pool.

#include <memory>

#include "base/status.h"
#include "server/calls/proposer.h"
#include "server/config.h"
#include "server/corruption/compact_hash_checker.h"
#include "server/corruption/divergence_checker.h"
#include "server/corruption/member_hashes.h"
#include "server/corruption/periodic_checker.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/server.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"
#include "server/store_slot.h"

namespace kvorum::server {

class CorruptionChecks {
 public:
  // All pointers must outlive this.
  struct Parts {
    const Config* config = nullptr;
    const Clock* clock = nullptr;
    const Membership* membership = nullptr;
    const StoreSlot* store = nullptr;
    const RaftLoop* raft = nullptr;
    Proposer* proposer = nullptr;
    Peers* peers = nullptr;  // null: there is nobody else
    Server* server = nullptr;
    JobStage* timers = nullptr;
  };
  explicit CorruptionChecks(const Parts& parts);

  // Compares with the other members if that is wanted; see InitialCheck. Blocks.
  Status CheckAtStart() const;
  // To the timers.
  void AddJobs();
  // Starts the checks of divergence_checker.h. Any thread, after AddJobs.
  void OnDivergentEntry();

 private:
  void AddPeriodicCheck();
  void AddCompactHashCheck();
  void AddDivergenceCheck();
  void CatchUp(OnDone done);
  void Hash(std::function<void(PeriodicChecker::OwnHash)> done);
  void RaiseCorrupt(MemberId id);

  const Parts parts_;
  std::unique_ptr<MemberHashes> others_;           // null: there are no other members
  std::unique_ptr<DivergenceChecker> divergence_;  // Null if `others_` is null.
};

}  // namespace kvorum::server
