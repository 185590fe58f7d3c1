#include "server/stages/proposal_filter.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace kvorum::server {
namespace {

bool CarriesAnnouncement(const raft::Message& message) {
  return message.type == raft::MessageType::kApp || message.type == raft::MessageType::kHeartbeat;
}

}  // namespace

uint64_t ProposalFilter::Announced(const raft::Message& message) {
  return CarriesAnnouncement(message) ? message.reject_hint.value() : 0;
}

bool ProposalFilter::IsLossQuery(const raft::Message& message) {
  return message.type == raft::MessageType::kReadIndex && message.term != Term(0);
}

bool ProposalFilter::IsLossReport(const raft::Message& message) {
  return message.type == raft::MessageType::kReadIndexResp && message.reject;
}

std::vector<uint64_t> ProposalFilter::BatchesIn(const raft::Message& message) {
  std::vector<uint64_t> ids;
  for (std::string_view rest = message.context.view(); rest.size() >= sizeof(uint64_t);
       rest.remove_prefix(sizeof(uint64_t))) {
    ids.push_back(ReadBigEndian64(rest));
  }
  return ids;
}

void ProposalFilter::Announce(raft::Message& message) const {
  if (!CarriesAnnouncement(message)) return;
  const auto sender = senders_.find(message.to);
  message.reject_hint = Index(sender == senders_.end() ? 1 : sender->second.generation);
}

bool ProposalFilter::Admits(const raft::RawNode& node, const raft::Message& message) {
  if (message.type != raft::MessageType::kProp || message.term == Term(0)) return true;
  if (!Leads(node, message.term)) return false;
  Sender& sender = SenderOf(node, message.from);
  const uint64_t generation = message.reject_hint.value();
  if (generation != sender.generation && generation != sender.generation - 1) return false;
  auto& received = sender.received[generation % 2];
  if (!received.insert(message.index.value()).second) return false;
  // The previous generation is full, but receives batches until the follower learns of the next.
  const size_t limit = generation_batches_ * (generation == sender.generation ? 1 : 2);
  if (received.size() >= limit) sender.BeginGeneration();
  return true;
}

std::optional<raft::Message> ProposalFilter::ReportLosses(const raft::RawNode& node,
                                                          const raft::Message& query) {
  if (!Leads(node, query.term)) return std::nullopt;
  const auto& received = SenderOf(node, query.from).received;
  std::string lost;
  for (const uint64_t id : BatchesIn(query)) {
    if (!received[0].contains(id) && !received[1].contains(id)) AppendBigEndian64(&lost, id);
  }
  if (lost.empty()) return std::nullopt;
  return raft::Message{.type = raft::MessageType::kReadIndexResp,
                       .to = query.from,
                       .from = node.id(),
                       .term = query.term,
                       .index = query.index,
                       .reject = true,
                       .context = SharedBytes(std::move(lost))};
}

// A write that was lost in one term returns in a later one, and may give its batch the same ID.
bool ProposalFilter::Leads(const raft::RawNode& node, Term term) {
  if (node.role() != raft::Role::kLeader || node.term() != term) return false;
  if (std::exchange(term_, term) != term) {
    for (auto& [id, sender] : senders_) sender = {.generation = sender.generation, .received = {}};
  }
  return true;
}

ProposalFilter::Sender& ProposalFilter::SenderOf(const raft::RawNode& node, MemberId id) {
  if (const auto known = senders_.find(id); known != senders_.end()) return known->second;
  // A new sender may have replaced another, whose batches then need no memory.
  const raft::NodeStatus status = node.GetStatus();
  for (auto& [other, sender] : senders_) {
    if (status.progress.contains(other)) continue;
    sender.BeginGeneration();
    sender.BeginGeneration();
  }
  return senders_[id];
}

}  // namespace kvorum::server
