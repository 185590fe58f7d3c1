#pragma once
// Computes the next cluster configuration as a pure function of the current configuration, the
// replication progress and a change.
//
// A simple change alters at most one voter, so that the old and new majorities overlap. Any other
// change uses joint consensus: EnterJoint keeps the old voters as the outgoing set, and LeaveJoint
// drops them.
//   voters=(1 2 3)  --EnterJoint(remove 1, learner 2, add 4)-->
//   voters=(3 4)&&(1 2 3) learners_next=(2)  --LeaveJoint-->  voters=(3 4) learners=(2)
// An outgoing voter cannot also be a learner, so it is staged in learners_next until LeaveJoint.
//
// Every result satisfies CheckInvariants. A change with node ID 0 was rejected by the application
// and has no effect. Follows go.etcd.io/raft confchange/confchange.go.

#include <optional>
#include <span>
#include <vector>

#include "base/status.h"
#include "proto/raft.pb.h"
#include "raft/tracker/tracker.h"

namespace kvorum::raft::confchange {

// A change to one member. `type` comes from the wire, and an unknown value causes an error.
struct Single {
  raftpb::ConfChangeType type;
  MemberId id;
};

// Returns the single-member changes that `change` contains.
std::vector<Single> Changes(const raftpb::ConfChangeV2& change);
// Converts a V1 change to the equivalent V2 change.
raftpb::ConfChangeV2 AsV2(const raftpb::ConfChange& change);
// Returns true if `change` leaves the joint configuration: it is an empty automatic transition.
bool LeavesJoint(const raftpb::ConfChangeV2& change);
// Returns nullopt if `change` needs no joint configuration. Otherwise returns whether the joint
// configuration is left automatically.
std::optional<bool> EntersJoint(const raftpb::ConfChangeV2& change);

struct Result {
  tracker::Config config;
  tracker::ProgressMap progress;
};

// Flow-control limits for the Progress of new members.
struct ProgressLimits {
  int max_inflight_messages = 1;
  uint64_t max_inflight_bytes = 0;
};

// Applies changes to a starting configuration. Each method returns the new configuration, or
// FailedPrecondition with the reason, and leaves the Changer unmodified.
class Changer {
 public:
  // `last_index` is the last index of the Raft log, at which probing of a new member starts.
  Changer(Result from, Index last_index, ProgressLimits limits)
      : from_(std::move(from)), last_index_(last_index), limits_(limits) {}

  StatusOr<Result> Simple(std::span<const Single> changes) const;
  StatusOr<Result> EnterJoint(bool auto_leave, std::span<const Single> changes) const;
  StatusOr<Result> LeaveJoint() const;
  // Calls Simple, EnterJoint or LeaveJoint, as `change` requires.
  StatusOr<Result> Apply(const raftpb::ConfChangeV2& change) const;

 private:
  Status ApplyAll(Result* to, std::span<const Single> changes) const;
  void MakeVoter(Result* to, MemberId id) const;
  void MakeLearner(Result* to, MemberId id) const;
  void AddMember(Result* to, MemberId id, bool is_learner) const;

  Result from_;
  Index last_index_;
  ProgressLimits limits_;
};

// Returns Internal, describing the violation, if the configuration and progress are inconsistent.
Status CheckInvariants(const Result& r);

}  // namespace kvorum::raft::confchange
