#pragma once
// DirectoryIdCheck keeps this member apart from peers that have bootstrapped a second time.
//
// If a majority starts on empty mount points, it forms an empty cluster with the IDs of the real
// one. Raft cannot tell the two logs apart, so either could overwrite the other. This member
// therefore records the directory ID of each peer (server/datadir/directory_ids.h), and rejects a
// peer that later has another. A peer without a directory ID is always admitted, because it may
// only have lost that file.
//
// A restored member has no records, so the member that missed the restore does the rejecting. The
// restored member then drops that peer's Raft messages, whose higher term would disrupt it. The
// messages can arrive before the rejection, so those of an unknown peer first await its verdict.
//
// A member that bootstrapped empty is quarantined if a peer rejects it that has never run in its
// cluster, because that peer has the data of the real one.
//
// An ID is recorded once its member has published its attributes. Until then, the member may start
// again with an empty directory (server/bootstrap/cluster_plan.cc).
//
// Threads: Step runs on the maintenance thread, the rest on any thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <map>
#include <string>

#include "base/files/env.h"
#include "server/conditions.h"
#include "server/datadir/directory_ids.h"
#include "server/datadir/state_file.h"
#include "server/health/quarantine.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class DirectoryIdCheck final : public Job {
 public:
  // Interval between checks for the attributes of a new peer.
  static constexpr Duration kPublishInterval = std::chrono::milliseconds(500);
  // Interval between attempts to write the file.
  static constexpr Duration kRetryInterval = std::chrono::seconds(10);
  // A peer that this member cannot dial gives no verdict, and is trusted after this time.
  static constexpr Duration kVerdictTimeout = std::chrono::seconds(5);

  // Reads the file in `member_dir`. The other arguments must outlive this object.
  DirectoryIdCheck(Env& env, const std::string& member_dir, const Membership& membership,
                   Conditions& conditions, Quarantine& quarantine);

  peer::DirectoryId own() const;
  // Returns false if `directory` contradicts the recorded ID of `member`. That raises a condition,
  // which lasts until the member is admitted or removed. Does no I/O.
  bool Admits(MemberId member, peer::DirectoryId directory);
  // Raises the condition for this member, because `member` may have no quorum and so no client
  // port on which to report it. It lasts until `member` accepts this member or is removed.
  void OnRejectedBy(MemberId member);
  void OnAcceptedBy(MemberId member);
  // Returns true between those calls.
  bool IsRejectedBy(MemberId member) const;
  // Returns true if `member` rejects this member, or may be about to.
  bool IgnoresMessagesOf(MemberId member) const;

  // Records new peers and forgets removed ones. Call RunSoon after a membership change.
  TimePoint Step(TimePoint now) override;

 private:
  StateFile file_;
  const Membership& membership_;
  Conditions& conditions_;
  Quarantine& quarantine_;
  DirectoryIds saved_;                      // The contents of the file. Used only by Step.
  std::atomic<bool> was_rejected_ = false;  // These two spare each Raft message a lock.
  std::atomic<bool> awaits_verdict_ = false;

  mutable absl::Mutex mutex_;
  DirectoryIds recorded_ ABSL_GUARDED_BY(mutex_);
  DirectoryIds unpublished_ ABSL_GUARDED_BY(mutex_);  // The latest IDs of the other peers.
  // The end of the wait for each verdict. It is max() until the next Step, and min() once over.
  std::map<MemberId, TimePoint> verdict_deadlines_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
