#include "features/join/service/follower_health.h"

#include <algorithm>
#include <utility>

namespace kvorum::join {
namespace {

// n + 1 samples span n intervals.
constexpr int kSilentSamples =
    FollowerHealth::kSilentTimeouts * FollowerHealth::kSamplesPerTimeout + 1;
constexpr int kStableSamples =
    FollowerHealth::kStableTimeouts * FollowerHealth::kSamplesPerTimeout + 1;

}  // namespace

void FollowerHealth::Add(const Sample& sample) {
  if (std::exchange(term_, sample.term) != sample.term) followers_.clear();
  timeout_ = sample.election_timeout;
  std::map<MemberId, History> next;
  for (const auto& [id, now] : sample.followers) {
    const History before = Of(id);
    const bool silent = !now.connected() && !now.responded;
    const bool stable = now.KeepsUp(timeout_);
    next[id] = {.last = now,
                .silent_samples = silent ? before.silent_samples + 1 : 0,
                .stable_samples = stable ? std::min(before.stable_samples + 1, kStableSamples) : 0};
  }
  followers_ = std::move(next);
}

FollowerHealth::History FollowerHealth::Of(MemberId id) const {
  const auto found = followers_.find(id);
  return found == followers_.end() ? History() : found->second;
}

Duration FollowerHealth::SilentTime(MemberId id) const {
  return std::max<int64_t>(SilentSamples(id) - 1, 0) * timeout_ / kSamplesPerTimeout;
}

bool FollowerHealth::IsSilent(MemberId id) const { return SilentSamples(id) >= kSilentSamples; }

bool FollowerHealth::IsHealthy(MemberId id) const { return Of(id).last.responds(); }

std::string FollowerHealth::PromotionObstacle(MemberId id) const {
  const server::PeerFacts learner = Of(id).last;
  return server::Explain(server::UnfitToVote(learner, timeout_), learner);
}

bool FollowerHealth::IsStable(MemberId id) const { return Of(id).stable_samples == kStableSamples; }

bool FollowerHealth::HasNoEntries(MemberId id) const {
  return followers_.contains(id) && Of(id).last.match == Index(0);
}

}  // namespace kvorum::join
