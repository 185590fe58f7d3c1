#include "server/stages/raft_fence.h"

namespace kvorum::server {

// A snapshot is refused too, because installing it would replace the backend.
bool RaftFence::Accepts(const raft::Message& message) {
  using Type = raft::MessageType;
  const bool refuses = outvoted() && message.type == Type::kSnap;
  if (refuses || (refused_snapshot_ && !outvoted())) refused_snapshot_ = refuses;
  if (refuses) return false;
  return !raised() || message.type == Type::kApp || message.type == Type::kHeartbeat ||
         message.type == Type::kReadIndexResp;
}

// The last messages of a leader pass, because they announce its commit index and its successor.
void RaftFence::Filter(std::vector<raft::Message>* messages, bool ahead) const {
  // The member would acknowledge entries that it does not have, or attract one snapshot after
  // another.
  if (WithholdsAcks(ahead)) {
    std::erase_if(*messages, [](const raft::Message& message) {
      using Type = raft::MessageType;
      return message.type == Type::kAppResp || message.type == Type::kHeartbeatResp;
    });
  }
  if (!raised()) return;
  std::erase_if(*messages, [](const raft::Message& message) {
    using Type = raft::MessageType;
    return message.type != Type::kReadIndex && message.type != Type::kApp &&
           message.type != Type::kSnap && message.type != Type::kTimeoutNow;
  });
}

void RaftFence::Enforce(raft::RawNode& node, const SuccessorChoice& choose) const {
  if (!raised() && !outvoted()) return;
  node.SetMayCampaign(node.config().IsSingleton());
  if (node.role() != raft::Role::kLeader) return;
  // A successor that is up to date starts its election at once. Otherwise a follower times out.
  const MemberId successor = choose({.at_once = true});
  if (successor != raft::kNone) node.TransferLeader(successor);
  node.StepDown();
}

}  // namespace kvorum::server
