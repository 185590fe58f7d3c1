#pragma once
// Abstention keeps a member that has lost acknowledged entries out of elections, because its vote
// could elect a leader that lacks committed writes.
//
// The member records the loss in member/LOST-ENTRIES before it exits. After a restart it follows a
// leader as usual, and `kvorumutl recover-quorum` can run on it, but it neither votes nor campaigns
// until one of these holds:
//
//   - Its WAL has an entry of a later term. The other voters have elected that term's leader, so
//     all committed entries precede that entry.
//   - Its WAL has the lost entries again in the same term, as after the right volume was mounted.
//   - It was restored from a snapshot, and the leader had missed that restore. The entries then
//     belong to the history that the operator has given up.
//
// It raises kEntriesLost meanwhile. A recovery from quorum loss removes the file, as do a restore
// and a replacement.
//
// Format 1 is text, with all numbers in hex:
//
//   kvorum lost entries 1
//   <member ID> <leader ID> <the leader's term> <the commit index in its heartbeat>

#include <atomic>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "raft/raft.h"
#include "server/conditions.h"
#include "server/datadir/state_file.h"
#include "server/membership/membership.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"

namespace kvorum::server {

// Durably records the evidence in `node`, or logs that the member must stay stopped.
// REQUIRES: node.lost_log() is set.
void RecordLostEntries(Env& env, const std::string& member_dir, const raft::RawNode& node);

// A job of the maintenance thread.
class Abstention final : public Job {
 public:
  static constexpr Duration kCheckInterval = std::chrono::milliseconds(100);

  // Reads the file. The arguments must outlive this object. REQUIRES: `raft` has not been stepped.
  Abstention(Env& env, const std::string& member_dir, const Membership& membership,
             Conditions& conditions, RaftLoop& raft);

  TimePoint Step(TimePoint now) override;

 private:
  struct Loss {
    MemberId member;
    MemberId leader;
    Term term;
    Index commit;
  };
  static std::optional<Loss> Parse(const std::string& text);

  // These run on the Raft loop.
  void Check(raft::RawNode& node);
  bool HasCaughtUp(const raft::RawNode& node) const;
  bool LeaderMissedRestore(const raft::RawNode& node) const;

  const StateFile file_;
  const Membership& membership_;
  Conditions& conditions_;
  RaftLoop& raft_;
  const Index recovered_commit_;
  const bool began_at_snapshot_;
  std::optional<Loss> loss_;  // Constant after the constructor.
  std::atomic<bool> checking_ = false;
};

}  // namespace kvorum::server
