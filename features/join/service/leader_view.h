#pragma once
// LeaderView is everything that the leader's rules (admission.h, replacement.h) depend on.

#include <cstdint>
#include <string>
#include <vector>

#include "features/join/service/follower_health.h"
#include "server/membership/member_table.h"

namespace kvorum::join {

struct LeaderView {
  MemberId self;
  ClusterId cluster;
  std::string cluster_version;
  std::string token_digest;
  server::MemberTable table;
  FollowerHealth health;
  uint64_t size = 0;         // See Options.
  int64_t dead_samples = 0;  // Options::replace_after in samples of `health`; 0 is never.
  // How long a new learner may take to start, because it first waits for dead peers to time out.
  int64_t startup_samples = 0;
  MemberId draining;       // The voter that a client is draining (drain.h), or 0.
  MemberId waits_to_stop;  // A voter that has recently delayed its stop (stop.h), or 0.
};

// Returns the IDs of the voters in ascending order.
std::vector<MemberId> VotersOf(const LeaderView& view);
// Returns true if the healthy voters are a quorum after `changed` has left or joined the voters.
bool KeepsQuorum(const LeaderView& view, MemberId changed);

}  // namespace kvorum::join
