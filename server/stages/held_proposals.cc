#include "server/stages/held_proposals.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "server/stages/sent_proposals.h"

namespace kvorum::server {
namespace {

Error ErrorOf(raft::ProposeResult result) {
  return result == raft::ProposeResult::kOk ? Error::kOk : Error::kProposalDropped;
}

uint64_t RequestId(const Proposal& proposal) { return proposal.request_id; }
uint64_t RequestId(const ConfChangeProposal& proposal) { return proposal.change.id(); }

// REQUIRES: no membership change is pending, so that the node's configuration is the latest.
bool IsOutdated(const ConfChangeProposal& proposal, const raft::RawNode& node) {
  if (proposal.expected_voters.empty()) return false;
  return node.role() != raft::Role::kLeader ||
         !std::ranges::equal(node.config().voters.incoming.ids(), proposal.expected_voters);
}

}  // namespace

int64_t CostOf(const raft::Message& message) {
  uint64_t cost = sizeof(message) + message.context.size();
  for (const raft::Entry& entry : message.entries) cost += sizeof(entry) + entry.data.size();
  if (message.snapshot) cost += message.snapshot->data.size();
  return static_cast<int64_t>(cost);
}

int64_t CostOf(const Proposal& proposal) {
  return static_cast<int64_t>(sizeof(proposal) + proposal.data.size());
}

int64_t CostOf(const ConfChangeProposal& proposal) {
  return static_cast<int64_t>(sizeof(proposal) + proposal.change.ByteSizeLong());
}

bool HeldProposals::TryReserve(int64_t cost) {
  if (bytes_ > 0 && bytes_ + cost > limit_bytes_) return false;
  bytes_ += cost;
  return true;
}

bool HeldProposals::ReserveOrFail(uint64_t request_id, int64_t cost) {
  if (TryReserve(cost)) return true;
  wait_list_.Fail(request_id, Error::kTooManyRequests);
  return false;
}

void HeldProposals::Hold(Proposal proposal) {
  if (ReserveOrFail(RequestId(proposal), CostOf(proposal))) writes_.push_back(std::move(proposal));
}

void HeldProposals::Hold(ConfChangeProposal proposal) {
  if (ReserveOrFail(RequestId(proposal), CostOf(proposal))) changes_.push_back(std::move(proposal));
}

void HeldProposals::Hold(ForwardedProposal proposal) {
  if (TryReserve(CostOf(proposal.message))) forwarded_.push_back(std::move(proposal));
}

void HeldProposals::HoldLost() {
  std::vector<Proposal> lost = pending_.TakeLost();
  for (Proposal& proposal : std::views::reverse(lost)) {
    bytes_ += CostOf(proposal);
    writes_.push_front(std::move(proposal));
  }
}

template <typename Queue, typename Predicate>
void HeldProposals::FailIf(Queue& queue, Error error, Predicate fails) {
  std::erase_if(queue, [&](const auto& proposal) {
    if (!fails(proposal)) return false;
    bytes_ -= CostOf(proposal);
    wait_list_.Fail(RequestId(proposal), error);
    return true;
  });
}

void HeldProposals::Expire(TimePoint now) {
  const auto expired = [&](const auto& proposal) { return proposal.deadline <= now; };
  FailIf(writes_, Error::kDeadlineExceeded, expired);
  FailIf(changes_, Error::kDeadlineExceeded, expired);
  for (; !forwarded_.empty() && expired(forwarded_.front()); forwarded_.pop_front()) {
    bytes_ -= CostOf(forwarded_.front().message);
  }
}

void HeldProposals::GiveUpDeposed(const raft::RawNode& node) {
  const Term led = node.role() == raft::Role::kLeader ? node.term() : Term(0);
  FailIf(writes_, Error::kNotLeader, [&](const Proposal& proposal) {
    return proposal.required_leader_term != Term(0) && proposal.required_leader_term != led;
  });
}

void HeldProposals::GiveUpCancelled() {
  FailIf(writes_, Error::kDeadlineExceeded, [&](const Proposal& proposal) {
    const uint64_t id = proposal.request_id;
    return proposal.repeatable && !wait_list_.IsWanted(id) && wait_list_.HasWaiter(id);
  });
}

void HeldProposals::ProposeTo(raft::RawNode& node) {
  if (!writes_.empty()) ProposeWritesTo(node);
  for (; !forwarded_.empty(); forwarded_.pop_front()) {
    bytes_ -= CostOf(forwarded_.front().message);
    node.Step(std::move(forwarded_.front().message));
  }
  while (!changes_.empty() && !node.ConfChangePending()) {
    const ConfChangeProposal proposal = std::move(changes_.front());
    changes_.pop_front();
    bytes_ -= CostOf(proposal);
    if (IsOutdated(proposal, node)) {
      wait_list_.Fail(RequestId(proposal), Error::kNotLeader);
      continue;
    }
    const raft::ProposeResult result = node.ProposeConfChange(proposal.change);
    if (result != raft::ProposeResult::kOk) {
      wait_list_.Fail(RequestId(proposal), ErrorOf(result));
    }
  }
}

void HeldProposals::ProposeWritesTo(raft::RawNode& node) {
  for (const Proposal& proposal : writes_) bytes_ -= CostOf(proposal);
  if (const Error error = ErrorOf(pending_.Propose(node, writes_)); error != Error::kOk) {
    for (const Proposal& proposal : writes_) wait_list_.Fail(proposal.request_id, error);
  }
  writes_.clear();
}

}  // namespace kvorum::server
