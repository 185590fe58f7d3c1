#include "server/stages/sent_proposals.h"

#include <algorithm>

#include "base/metrics/metrics.h"
#include "server/stages/proposal_filter.h"

namespace kvorum::server {
namespace {

metrics::Counter& proposals_repeated_total = metrics::Default().AddCounter(
    "kvorum_proposals_repeated_total",
    "Writes that this member has proposed again, because a leader or a connection had lost them.");

// Above this size, completed writes are released without waiting for the next tick.
constexpr int64_t kPromptReleaseBytes = 1 << 20;

bool IsRepeatable(const Proposal& proposal) {
  return proposal.repeatable && proposal.required_leader_term == Term(0);
}

}  // namespace

raft::ProposeResult SentProposals::Propose(raft::RawNode& node, std::deque<Proposal>& writes) {
  if (bytes_ > std::min(kPromptReleaseBytes, limit_bytes_ / 2)) {
    while (!writes_.empty() && !Waits(writes_.front())) PopOldest();
  }
  if (MayBind(node, writes)) {
    Forward(node, writes);
    return raft::ProposeResult::kOk;
  }
  std::vector<SharedBytes> batch;
  batch.reserve(writes.size());
  for (const Proposal& proposal : writes) batch.push_back(proposal.data);
  const raft::ProposeResult result = node.ProposeBatch(std::move(batch));
  const bool appended = result == raft::ProposeResult::kOk && node.role() == raft::Role::kLeader;
  // The only voter has no successor that could overwrite its entries.
  if (!appended || node.config().IsSingleton()) return result;
  for (Proposal& proposal : writes) {
    if (!IsRepeatable(proposal) || !Fits(CostOf(proposal))) continue;
    Remember({.proposal = std::move(proposal), .term = node.term()});
  }
  return result;
}

// A batch is bound as a whole or not at all, so that it stays one message and keeps its order.
bool SentProposals::MayBind(const raft::RawNode& node,
                               const std::deque<Proposal>& writes) const {
  if (node.role() != raft::Role::kFollower || node.leader() == raft::kNone) return false;
  if (node.term() != announced_term_ || !std::ranges::all_of(writes, IsRepeatable)) return false;
  int64_t cost = 0;
  for (const Proposal& proposal : writes) cost += CostOf(proposal);
  return writes.size() == 1 ? Fits(cost) : bytes_ + cost <= limit_bytes_;
}

void SentProposals::Forward(const raft::RawNode& node, std::deque<Proposal>& writes) {
  raft::Message message{.type = raft::MessageType::kProp,
                        .to = node.leader(),
                        .from = node.id(),
                        .term = node.term()};
  message.entries.reserve(writes.size());
  for (Proposal& proposal : writes) {
    message.entries.push_back({.data = proposal.data});
    Remember({.proposal = std::move(proposal), .term = node.term()});
  }
  send_(std::move(message));
}

void SentProposals::OnMessage(const raft::RawNode& node, const raft::Message& message) {
  if (ProposalFilter::Announces(message) && message.term >= node.term()) {
    announced_term_ = message.term;
  }
}

void SentProposals::Tick() {
  std::erase_if(writes_, [this](const Write& write) {
    if (Waits(write)) return false;
    bytes_ -= CostOf(write.proposal);
    return true;
  });
}

void SentProposals::OnSnapshot() {
  writes_.clear();
  bytes_ = 0;
}

std::vector<Proposal> SentProposals::TakeLost() {
  std::vector<Proposal> lost;
  while (!writes_.empty() && writes_.front().term < applied_term_) {
    Write write = PopOldest();
    if (!Waits(write)) continue;
    proposals_repeated_total.Add();
    lost.push_back(std::move(write.proposal));
  }
  return lost;
}

void SentProposals::Remember(Write write) {
  bytes_ += CostOf(write.proposal);
  writes_.push_back(std::move(write));
}

SentProposals::Write SentProposals::PopOldest() {
  Write write = std::move(writes_.front());
  writes_.pop_front();
  bytes_ -= CostOf(write.proposal);
  return write;
}

}  // namespace kvorum::server
