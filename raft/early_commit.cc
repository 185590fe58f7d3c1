// Early commit: a follower commits an entry that it and the leader have synced, if the two are a
// quorum. docs/design/round-trips.md has the invariants. The messages use fields that etcd and
// earlier releases ignore:
//
//   kHeartbeat      With `index`, it is an announcement that the leader has synced its own entries
//                   up to there. It gets no response.
//   kHeartbeatResp  With `log_term`, it is a report. The follower commits early, and `index` is the
//                   last entry of that term that it has synced, or 0.
//   kReadIndexResp  With `log_term`, it is provisional: `index` is announced, but may never commit.

#include <algorithm>

#include "raft/raft_core.h"

namespace kvorum::raft {

// ---- The leader ----

// An announcement cannot be withdrawn, so reads must cover it until the term ends.
void RaftCore::MaybeAnnounce() {
  std::deque<Index>& barriers = lead().barriers;
  while (!barriers.empty() && barriers.front() <= log_.committed()) barriers.pop_front();
  const tracker::Progress* const self = FindProgress(config_.id);
  if (!announces_ || !counts_ || self == nullptr) return;
  // After a configuration change, the two members may no longer be a quorum.
  if (!HasCommittedInTerm() || ConfChangePending()) return;
  const Index synced =
      barriers.empty() ? self->match() : std::min(self->match(), barriers.front() - 1);
  for (auto& [id, follower] : lead().early) {
    const tracker::Progress* const pr = FindProgress(id);
    if (pr == nullptr || !follower.reports) continue;
    // Reads would wait for the report of a follower that is down.
    if (pr->state() != tracker::ProgressState::kReplicate) continue;
    if (!pr->recent_active() && !pr->was_active()) continue;
    const Index index = std::min(synced, pr->next() - 1);
    if (index <= std::max(follower.announced, log_.committed()) || !IsQuorumWith(id)) continue;
    follower.announced = index;
    Send({.type = MessageType::kHeartbeat, .to = id, .index = index});
  }
}

// The report names synced entries, because a follower's commit index can be lower after a restart.
void RaftCore::HandleReport(const Message& m, tracker::Progress* pr) {
  EarlyCommitter& follower = lead().early[m.from];
  follower.reports = m.log_term == term_;
  if (!follower.reports) return;
  if (const Index synced = std::min(m.index, follower.announced); synced > pr->match()) {
    HandleAppendResponse({.type = MessageType::kAppResp, .from = m.from, .index = synced}, pr);
  }
  follower.reported = std::max(follower.reported, lead().reads.NumberIn(m.context));
}

Index RaftCore::MaybeCommittedAnywhere() const {
  Index index = log_.committed();
  for (const auto& [id, follower] : lead().early) index = std::max(index, follower.announced);
  return index;
}

bool RaftCore::KnowsCommitsBefore(const ReadOnly::Request& read) const {
  if (read.index <= log_.committed()) return true;
  return std::ranges::all_of(lead().early, [&](const auto& follower) {
    return follower.second.announced <= log_.committed() || follower.second.reported >= read.number;
  });
}

bool RaftCore::HasCommittedEarly(MemberId id, const tracker::Progress& pr) const {
  const auto it = lead().early.find(id);
  return it != lead().early.end() && it->second.reports &&
         std::min(it->second.announced, pr.match()) >= log_.committed();
}

// ---- A follower ----

// A torn write can keep an entry and lose its term. An earlier leader could then overwrite it.
Index RaftCore::SyncedInTerm() const {
  if (durable_term_ != term_) return Index(0);
  // The stable index includes a snapshot that is not yet durable. It covers all early commits, and
  // the leader has committed it.
  if (log_.HasPendingSnapshot()) return Index(0);
  return log_.Matches({.term = term_, .index = log_.stable()}) ? log_.stable() : Index(0);
}

void RaftCore::MaybeCommitEarly() {
  Follower* const follower = std::get_if<Follower>(&role_);
  if (follower == nullptr) return;
  if (counts_ && follower->announced > log_.committed()) {
    log_.MaybeCommit({.term = term_, .index = std::min(follower->announced, SyncedInTerm())});
  }
  std::erase_if(follower->provisional, [this](const ReadState& read) {
    if (read.index <= log_.committed()) read_states_.push_back(read);
    return read.index <= log_.committed();
  });
}

void RaftCore::HandleReadResponse(const Message& m) {
  if (m.entries.size() != 1 || m.entries[0].data.size() > ReadOnly::kMaxContextBytes) return;
  ReadState read{.index = m.index, .context = m.entries[0].data};
  std::vector<ReadState>& provisional = follow().provisional;
  if (m.log_term == Term(0)) {
    std::erase_if(provisional, [&](const ReadState& held) {
      return held.context.view() == read.context.view();
    });
    read_states_.push_back(std::move(read));
  } else if (provisional.size() < Follower::kMaxProvisional) {
    provisional.push_back(std::move(read));
    MaybeCommitEarly();
  }
}

}  // namespace kvorum::raft
