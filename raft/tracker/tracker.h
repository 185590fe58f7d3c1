#pragma once
// The current cluster configuration and the replication progress of its members.

#include <map>
#include <set>
#include <string>

#include "proto/raft.pb.h"
#include "raft/quorum/joint.h"
#include "raft/tracker/progress.h"

namespace kvorum::raft::tracker {

// The members and their roles. Learners and voters are disjoint; `learners_next` are outgoing
// voters that become learners when the joint state is left.
struct Config {
  quorum::JointConfig voters;
  bool auto_leave = false;  // The leader leaves the joint configuration automatically.
  std::set<MemberId> learners;
  std::set<MemberId> learners_next;

  // Returns true if there is exactly one voter and the configuration is not joint.
  bool IsSingleton() const { return voters.incoming.size() == 1 && !voters.IsJoint(); }
  raftpb::ConfState ToConfState() const;
  // Returns, for example, "voters=(1 2)&&(1) learners=(3) autoleave".
  std::string ToString() const;

  friend bool operator==(const Config&, const Config&) = default;
};

// Ordered by ID, which determines the order in which messages are sent.
using ProgressMap = std::map<MemberId, Progress>;

// Returns the highest index that a (joint) quorum of voters has acknowledged.
Index Committed(const Config& config, const ProgressMap& progress);
// Returns true if a (joint) quorum of voters has recent_active set.
bool QuorumActive(const Config& config, const ProgressMap& progress);

}  // namespace kvorum::raft::tracker
