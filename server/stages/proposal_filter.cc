#include "server/stages/proposal_filter.h"

namespace kvorum::server {
namespace {

bool CarriesAnnouncement(const raft::Message& message) {
  return message.type == raft::MessageType::kApp || message.type == raft::MessageType::kHeartbeat;
}

bool LeadsTerm(const raft::RawNode& node, Term term) {
  return node.role() == raft::Role::kLeader && node.term() == term;
}

}  // namespace

bool ProposalFilter::Announces(const raft::Message& message) {
  return CarriesAnnouncement(message) && message.reject_hint != Index(0);
}

void ProposalFilter::Announce(raft::Message& message) const {
  if (CarriesAnnouncement(message)) message.reject_hint = Index(1);
}

bool ProposalFilter::Admits(const raft::RawNode& node, const raft::Message& message) {
  if (message.type != raft::MessageType::kProp || message.term == Term(0)) return true;
  return LeadsTerm(node, message.term);
}

}  // namespace kvorum::server
