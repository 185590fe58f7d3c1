#pragma once
// CorruptionChecks: creates the corruption checks that the configuration enables and connects them
// to the server. They are the startup check (initial_check.h), the periodic check of all keys
// (periodic_checker.h) and the compaction hash check (compact_hash_checker.h). It also owns the
// check in etcd_differences_checker.h. These raise the CORRUPT alarm. The continuous comparison of
// digests (digest_checker.h) only reports a condition.
//
// Threads: call CheckAtStart and AddJobs before the stages start. The checks run on the `timers`
// and `maintenance` threads and the read pool.

#include <cstdint>
#include <functional>
#include <memory>

#include "base/status.h"
#include "server/apply/digest_recorder.h"
#include "server/calls/proposer.h"
#include "server/conditions.h"
#include "server/config.h"
#include "server/corruption/compact_hash_checker.h"
#include "server/corruption/etcd_differences_checker.h"
#include "server/corruption/member_hashes.h"
#include "server/corruption/periodic_checker.h"
#include "server/health/quarantine.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/server.h"
#include "server/stages/apply_stage.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class CorruptionChecks {
 public:
  // The objects pointed to must outlive CorruptionChecks.
  struct Deps {
    const Config* config = nullptr;
    const Clock* clock = nullptr;
    const Membership* membership = nullptr;
    const StoreSlot* store = nullptr;
    const RaftLoop* raft = nullptr;
    Proposer* proposer = nullptr;
    Peers* peers = nullptr;  // Null if there are no other members.
    Server* server = nullptr;
    JobStage* timers = nullptr;
    JobStage* maintenance = nullptr;
    ApplyStage* apply = nullptr;
    const DigestRecorder* digests = nullptr;
    Conditions* conditions = nullptr;
    Quarantine* quarantine = nullptr;
    // Called when the keys have diverged from a peer's. Returns true to prevent the CORRUPT alarm.
    std::function<bool()> on_diverged;
  };
  explicit CorruptionChecks(const Deps& deps);

  // Runs InitialCheck if it is enabled. Blocks.
  Status CheckAtStart() const;
  // Adds the recurring checks to the job stages.
  void AddJobs();
  // Starts the checks of etcd_differences_checker.h. May be called on any thread after AddJobs.
  void OnDivergentEntry();
  // Returns the number of those checks that have ended.
  uint64_t etcd_differences_checks() const {
    return etcd_differences_ == nullptr ? 0 : etcd_differences_->checks();
  }
  // Calls `done` once everything that is committed now has been applied. Thread-safe.
  void CatchUp(OnDone done);

 private:
  void AddPeriodicCheck();
  void AddCompactHashCheck();
  void AddEtcdDifferencesCheck();
  void AddDigestCheck();
  void Hash(const std::function<void(PeriodicChecker::OwnHash)>& done);
  void RaiseCorrupt(MemberId id);

  const Deps deps_;
  std::unique_ptr<MemberHashes> others_;                      // Null if there are no other members.
  std::unique_ptr<EtcdDifferencesChecker> etcd_differences_;  // Null if `others_` is null.
};

}  // namespace kvorum::server
