#include "features/leadership/transfer_policy.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

#include "base/go/go_duration.h"
#include "base/strings.h"

namespace kvorum::leadership {
namespace {

// A transfer blocks writes until it ends, so a failed one is followed by this pause.
constexpr int kPauseTimeouts = 2;

using Voter = TransferPolicy::Voter;

// Includes this member, which is not in `others`.
uint64_t CountVotersThat(const TransferPolicy::Voters& others,
                         const std::function<bool(const Voter&)>& counts) {
  return 1 + static_cast<uint64_t>(std::ranges::count_if(
                 others, counts, &TransferPolicy::Voters::value_type::second));
}

uint64_t QuorumWith(const TransferPolicy::Voters& others) { return (others.size() + 1) / 2 + 1; }

// Returns true if a failure of the voter stops the writes, whoever leads.
bool QuorumDependsOn(MemberId id, const TransferPolicy::Voters& others) {
  return others.contains(id) && others.at(id).connected() &&
         CountVotersThat(others, &Voter::connected) <= QuorumWith(others);
}

}  // namespace

// ---- Setbacks ----

void TransferPolicy::Observe(TimePoint now, MemberId leader, const Voters& voters) {
  for (const auto& [id, voter] : voters) {
    if (!voter.connected()) NoteTrouble(now, id);
  }
  std::erase_if(setbacks_, [&](const auto& entry) {
    return now - entry.second.last_trouble > kCalmTimeouts * timeout_ ||
           (entry.first != self_ && !voters.contains(entry.first));
  });
  if (leader == MemberId(0) || leader == last_leader_) return;
  if (last_leader_ != MemberId(0)) AddSetback(now, last_leader_, leader);
  if (transferee_ != MemberId(0) && transferee_ != leader)
    AddSetback(now, transferee_, last_leader_);
  transferee_ = MemberId(0);
  last_leader_ = leader;
  healthy_since_.erase(self_);
}

void TransferPolicy::AddSetback(TimePoint now, MemberId id, MemberId successor) {
  ++setbacks_[id].by_successor[successor];
  NoteTrouble(now, id);
}

void TransferPolicy::NoteTrouble(TimePoint now, MemberId id) {
  if (const auto found = setbacks_.find(id); found != setbacks_.end()) {
    found->second.last_trouble = now;
  }
}

uint32_t TransferPolicy::PriorityOf(MemberId id, const Voters& voters) const {
  if (id == self_) return priority_;
  const auto found = voters.find(id);
  return found == voters.end() ? kDefaultPriority : found->second.priority;
}

// A follower does not know the priorities, so the changes of leader are sorted out only now.
int TransferPolicy::SetbacksOf(MemberId id, const Voters& voters) const {
  const auto found = setbacks_.find(id);
  if (found == setbacks_.end()) return 0;
  int count = 0;
  for (const auto& [successor, losses] : found->second.by_successor) {
    if (PriorityOf(successor, voters) < PriorityOf(id, voters)) count += losses;
  }
  return count;
}

Duration TransferPolicy::RequiredHealthyTime(MemberId id, const Voters& voters) const {
  const auto setbacks = static_cast<size_t>(SetbacksOf(id, voters));
  if (priority_ == 0 && (setbacks <= 1 || (!transfer_has_failed_ && QuorumDependsOn(id, voters)))) {
    // etcd and earlier releases check once per heartbeat whether their own transfer has succeeded.
    const bool is_mixed = CountVotersThat(voters, &Voter::lacks_reports) > 1;
    return is_mixed ? timeout_ / 2 : Duration::zero();
  }
  return kHealthyTimeouts[std::min(setbacks, std::size(kHealthyTimeouts) - 1)] * timeout_;
}

// ---- The leader ----

bool TransferPolicy::AwaitsReportOf(TimePoint now, const Voter& voter) const {
  if (!voter.connected()) return false;
  const Duration leading = now - leading_since_;
  // A voter that has not acknowledged an entry is either dead or farther away than the others.
  if (voter.match == Index(0) && leading >= timeout_ / 2) return false;
  if (!voter.has_been_polled) return true;
  // A failed request is repeated after one election timeout.
  return !voter.report && leading < 2 * timeout_;
}

std::string TransferPolicy::ObstacleOf(TimePoint now, MemberId id, const Voters& voters) {
  const Voter& voter = voters.at(id);
  const server::Reach reach = priority_ == 0 ? server::Reach::kQuorum : server::Reach::kSameVoters;
  const server::Unfit unfit = server::UnfitToLead(voter, voters, timeout_, reach);
  if (unfit != server::Unfit::kNo) {
    healthy_since_.erase(id);
    NoteTrouble(now, id);
    return server::Explain(unfit, voter);
  }
  const Duration healthy = now - healthy_since_.try_emplace(id, now).first->second;
  for (const auto& [other_id, other] : voters) {
    if (other.connected() && other.report && other.report->chosen_leader == self_ &&
        other.report->chosen_term == term_) {
      return "must wait, because `etcdctl move-leader` has recently chosen the leader";
    }
    // The former leader may be the one that has yet to report such a choice.
    if (AwaitsReportOf(now, other)) return "must wait for the reports of the other voters";
  }
  if (const Duration required = RequiredHealthyTime(id, voters); healthy < required) {
    const int setbacks = SetbacksOf(id, voters);
    return StrCat("must stay healthy for ", FormatGoDuration(required),
                  setbacks < 2 ? ""
                               : StrCat(", because it has recently lost or failed to take the "
                                        "leadership ",
                                        setbacks, " times"));
  }
  // Writes wait during a transfer until the target has all entries.
  if (!voter.KeepsUp(timeout_ / 5)) return "has not caught up";
  return now < pause_until_ ? "must wait, because a transfer has just failed" : "";
}

TransferPolicy::Decision TransferPolicy::Decide(TimePoint now, Term term, const Voters& voters) {
  Observe(now, self_, voters);
  if (std::exchange(term_, term) != term) {
    leading_since_ = now;
    transfer_has_failed_ = false;
    healthy_since_.clear();
  }
  if (const MemberId failed = std::exchange(transferee_, MemberId(0)); failed != MemberId(0)) {
    AddSetback(now, failed, self_);
    transfer_has_failed_ = true;
    healthy_since_.erase(failed);
    pause_until_ = now + kPauseTimeouts * timeout_;
  }

  std::vector<MemberId> candidates;
  for (const auto& [id, voter] : voters) {
    if (voter.priority > priority_) candidates.push_back(id);
  }
  std::ranges::stable_sort(candidates, std::greater(), [&](MemberId id) {
    return std::tuple(voters.at(id).priority, -SetbacksOf(id, voters), voters.at(id).match);
  });
  Decision decision;
  for (const MemberId id : candidates) {
    std::string obstacle = ObstacleOf(now, id, voters);
    if (obstacle.empty()) return {.target = transferee_ = id};
    if (id == candidates.front()) decision = {.preferred = id, .obstacle = std::move(obstacle)};
  }
  return decision;
}

int64_t TransferPolicy::RankSuccessor(const Voter& voter) {
  // If the request for its report has failed, its priority could be 0. It ranks between 0 and 1,
  // as does a voter that was recently starved.
  const bool is_doubtful =
      !voter.report || voter.report->fault == server::peer::kRecentlyStarvedFault;
  return is_doubtful && voter.priority > 0 ? 1 : 2 * int64_t{voter.priority};
}

// ---- A follower of etcd or of an earlier release ----

bool TransferPolicy::Claims(TimePoint now, bool is_healthy, const Voters& voters) {
  if (now < pause_until_) return false;
  if (std::exchange(transferee_, MemberId(0)) != MemberId(0)) AddSetback(now, self_, last_leader_);
  // A follower cannot tell a dead voter from one that only the leader reaches.
  if (!is_healthy || CountVotersThat(voters, &Voter::connected) < voters.size() + 1) {
    healthy_since_.erase(self_);
    NoteTrouble(now, self_);
    return false;
  }
  const Duration healthy = now - healthy_since_.try_emplace(self_, now).first->second;
  if (healthy < std::max(kClaimTimeouts * timeout_, RequiredHealthyTime(self_, voters)))
    return false;
  transferee_ = self_;
  healthy_since_.erase(self_);
  pause_until_ = now + kPauseTimeouts * timeout_;
  return true;
}

}  // namespace kvorum::leadership
