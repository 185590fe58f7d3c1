#include "server/stages/sent_proposals.h"

#include <algorithm>
#include <string>

#include "base/bytes.h"
#include "base/metrics/metrics.h"
#include "server/stages/proposal_filter.h"

namespace kvorum::server {
namespace {

metrics::Counter& proposals_repeated_total = metrics::Default().AddCounter(
    "kvorum_proposals_repeated_total",
    "Writes that this member has proposed again, because a leader or a connection had lost them.");

// Above this size, completed writes are released without waiting for the next tick.
constexpr int64_t kPromptReleaseBytes = 1 << 20;
// A query lists at most this many batches, the oldest first.
constexpr size_t kMaxQueriedBatches = 4096;

bool FollowsLeader(const raft::RawNode& node) {
  return node.role() == raft::Role::kFollower && node.leader() != raft::kNone;
}

raft::Message BoundBatch(const raft::RawNode& node, uint64_t id, uint64_t generation) {
  return {.type = raft::MessageType::kProp,
          .to = node.leader(),
          .from = node.id(),
          .term = node.term(),
          .index = Index(id),
          .reject_hint = Index(generation)};
}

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
bool SentProposals::MayBind(const raft::RawNode& node, const std::deque<Proposal>& writes) const {
  if (!FollowsLeader(node) || node.term() != announced_term_) return false;
  if (!std::ranges::all_of(writes, IsRepeatable)) return false;
  int64_t cost = 0;
  for (const Proposal& proposal : writes) cost += CostOf(proposal);
  return writes.size() == 1 ? Fits(cost) : bytes_ + cost <= limit_bytes_;
}

void SentProposals::Forward(const raft::RawNode& node, std::deque<Proposal>& writes) {
  const uint64_t batch = writes.front().request_id;
  raft::Message message = BoundBatch(node, batch, generation_);
  message.entries.reserve(writes.size());
  for (Proposal& proposal : writes) {
    message.entries.push_back({.data = proposal.data});
    Remember({.proposal = std::move(proposal),
              .term = node.term(),
              .batch = batch,
              .generation = generation_,
              .sent_after = queries_});
  }
  send_(std::move(message));
}

void SentProposals::OnMessage(const raft::RawNode& node, const raft::Message& message) {
  if (message.term < node.term()) return;
  if (ProposalFilter::IsLossReport(message)) return Resend(node, message);
  const uint64_t generation = ProposalFilter::Announced(message);
  if (generation == 0) return;
  const bool same_term = std::exchange(announced_term_, message.term) == message.term;
  generation_ = same_term ? std::max(generation_, generation) : generation;
}

void SentProposals::Tick(const raft::RawNode& node) {
  std::erase_if(writes_, [this](const Write& write) {
    if (Waits(write)) return false;
    bytes_ -= CostOf(write.proposal);
    return true;
  });
  if (FollowsLeader(node)) QueryLosses(node);
}

void SentProposals::QueryLosses(const raft::RawNode& node) {
  std::string batches;
  uint64_t last = 0;
  for (const Write& write : writes_) {
    if (write.term != node.term() || std::exchange(last, write.batch) == write.batch) continue;
    AppendBigEndian64(&batches, write.batch);
    if (batches.size() == kMaxQueriedBatches * sizeof(uint64_t)) break;
  }
  if (batches.empty()) return;
  send_({.type = raft::MessageType::kReadIndex,
         .to = node.leader(),
         .from = node.id(),
         .term = node.term(),
         .index = Index(++queries_),
         .context = SharedBytes(std::move(batches))});
}

// A copy keeps the term of its original, which a successor may hold without knowing the batch's ID.
void SentProposals::Resend(const raft::RawNode& node, const raft::Message& report) {
  if (!FollowsLeader(node) || report.term != node.term()) return;
  std::vector<uint64_t> lost = ProposalFilter::BatchesIn(report);
  std::ranges::sort(lost);
  std::vector<raft::Message> copies;
  for (Write& write : writes_) {
    // A report says nothing about a copy that was sent after its query.
    if (write.term != node.term() || write.sent_after >= report.index.value()) continue;
    if (!std::ranges::binary_search(lost, write.batch)) continue;
    if (!wait_list_.IsWanted(write.proposal.request_id)) continue;
    if (copies.empty() || copies.back().index != Index(write.batch)) {
      copies.push_back(BoundBatch(node, write.batch, write.generation));
    }
    copies.back().entries.push_back({.data = write.proposal.data});
    write.sent_after = queries_;
    proposals_repeated_total.Add();
  }
  for (raft::Message& copy : copies) send_(std::move(copy));
}

void SentProposals::OnSnapshot() {
  writes_.clear();
  bytes_ = 0;
}

std::vector<Proposal> SentProposals::TakeLost() {
  std::vector<Proposal> lost;
  while (!writes_.empty() && writes_.front().term < applied_term_) {
    Write write = PopOldest();
    if (!wait_list_.IsWanted(write.proposal.request_id)) continue;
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
