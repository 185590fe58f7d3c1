#include "features/leadership/starvation_policy.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "server/health/slowness_check.h"

namespace kvorum::leadership {
namespace {

// A yield appears later by the transit time of each report, which must not prolong its pause.
constexpr Duration kTransitAllowance = std::chrono::seconds(10);
constexpr BackoffPolicy kYieldRetries = {.min = std::chrono::seconds(10),
                                         .max = StarvationPolicy::kFirstPause};

bool HasClearlyMoreCpu(const server::PeerFacts& voter, const server::peer::Report& own,
                       Duration timeout) {
  const server::peer::Report* const report = voter.FreshReport(timeout);
  return report != nullptr && report->cpu_delay &&
         own.cpu_delay >= server::SlownessCheck::kRatio * *report->cpu_delay;
}

}  // namespace

void StarvationPolicy::Observe(TimePoint now, const server::PeerMap& voters) {
  for (const auto& [id, voter] : voters) {
    if (!voter.report || voter.report->yields == 0) continue;
    const TimePoint paused_at = now - voter.report_age - voter.report->yield_age;
    if (paused_at <= paused_at_ + kTransitAllowance) continue;
    paused_at_ = paused_at;
    yielded_ = voter.report->yielded;
    yields_ = std::min(voter.report->yields, kMaxCountedYields);
  }
  if (!IsPaused(now)) follows_leadership_ = false;
}

MemberId StarvationPolicy::BestVoter(const server::peer::Report& own,
                                     const server::PeerMap& voters) const {
  MemberId found;
  std::pair<uint32_t, Duration> best;
  for (const auto& [id, voter] : voters) {
    if (server::UnfitToLead(voter, voters, timeout_) != server::Unfit::kNo ||
        !HasClearlyMoreCpu(voter, own, timeout_) || voter.link.best_round_trip >= own.cpu_delay ||
        (voter.priority == 0 && own.priority > 0)) {
      continue;
    }
    const Duration delay = *voter.report->cpu_delay + voter.link.best_round_trip +
                           voter.report->disk_delay.value_or(Duration(0)) +
                           voter.report->link_delay.value_or(Duration(0));
    // The highest priority comes first, because it would otherwise cause a second transfer.
    const std::pair merit(voter.priority, -delay);
    if (found == MemberId(0) || merit > best) {
      best = merit;
      found = id;
    }
  }
  return found;
}

StarvationPolicy::Decision StarvationPolicy::Decide(TimePoint now, Term term,
                                                    const server::peer::Report& own,
                                                    const server::PeerMap& voters) {
  Observe(now, voters);
  const bool is_retry = attempted_in_ == term;
  if (is_retry && now < retry_at_) return {.obstacle = "its last transfer has failed"};
  if (!is_retry && IsPaused(now)) {
    follows_leadership_ |= now < paused_at_ + kFollowTime && voters.contains(yielded_) &&
                           HasClearlyMoreCpu(voters.at(yielded_), own, timeout_);
    if (!follows_leadership_) {
      return {.obstacle = StrCat("a starved leader has transferred it within the last ",
                                 Pause() / std::chrono::minutes(1), " minutes")};
    }
    paused_at_ = now;
    return {.obstacle =
                "the starvation follows the leadership; give all members more CPU, or "
                "reduce the load"};
  }
  // Any of the voters may be the one that knows of a pause.
  for (const auto& [id, voter] : voters) {
    if (voter.connected() && !voter.has_been_polled) {
      return {.obstacle = "it waits for the reports of the other voters"};
    }
  }
  const MemberId target = BestVoter(own, voters);
  if (target == MemberId(0)) return {.obstacle = "no other voter is healthy and clearly better"};
  if (!is_retry) {
    const bool is_repeated = now < paused_at_ + kPausesToForget * Pause();
    yields_ = is_repeated ? std::min(yields_ + 1, kMaxCountedYields) : 1;
    retries_.Reset();
  }
  yielded_ = self_;
  paused_at_ = now;
  attempted_in_ = term;
  retry_at_ = now + retries_.Next(kYieldRetries);
  return {.target = target};
}

void StarvationPolicy::AddToReport(TimePoint now, server::peer::Report* report) const {
  if (now >= paused_at_ + kPausesToForget * Pause()) return;
  report->yielded = yielded_;
  report->yields = yields_;
  report->yield_age = now - paused_at_;
  if (yielded_ == self_ && IsPaused(now) && report->fault.empty()) {
    report->fault = server::peer::kRecentlyStarvedFault;
  }
}

}  // namespace kvorum::leadership
