#include "features/join/replacement_status.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/utf8.h"
#include "features/join/replacement.h"
#include "proto/kvorum.pb.h"

namespace kvorum::join {
namespace {

constexpr size_t kMaxCountedNewcomers = 100;
constexpr size_t kMaxObstacleBytes = 1000;

}  // namespace

void ReplacementStatus::Update(const LeaderView& view) {
  const std::vector<MemberId> dead = DeadVoters(view);
  const server::MemberInfo* const successor = FindSuccessor(view);
  const TimePoint now = clock_.Now();
  std::vector<MemberId> before;
  {
    absl::MutexLock lock(&mutex_);
    before = std::exchange(dead_voters_, dead);
    successor_ = successor == nullptr ? MemberId(0) : successor->id;
    std::erase_if(newcomers_, [&](const auto& newcomer) {
      return now - newcomer.second > request_interval_ ||
             view.table.members.contains(newcomer.first);
    });
  }
  for (const MemberId id : dead) {
    if (std::ranges::find(before, id) != before.end()) continue;
    LOG_WARN("auto-join considers a voter dead; a newcomer may replace it",
             {"member-id", HexId(id)}, {"member-name", view.table.members.at(id).name},
             {"unreachable-for", options_.replace_after});
  }
  for (const MemberId id : before) {
    if (view.table.members.contains(id) && view.health.IsHealthy(id)) {
      LOG_INFO("auto-join no longer considers a voter dead", {"member-id", HexId(id)});
    }
  }
}

void ReplacementStatus::OnResponse(const Request& request, const Verdict& verdict) {
  if (options_.size == 0 || request.sender.phase != Phase::kEmpty ||
      verdict.kind != Verdict::Kind::kWait)
    return;
  absl::MutexLock lock(&mutex_);
  if (newcomers_.size() < kMaxCountedNewcomers || newcomers_.contains(request.sender.id)) {
    newcomers_[request.sender.id] = clock_.Now();
  }
  obstacle_ = Utf8OrEscaped(verdict.detail.substr(0, kMaxObstacleBytes));
}

void ReplacementStatus::CollectMetrics(metrics::Samples* samples) const {
  samples->AddGauge("kvorum_auto_join_size", "The value of --auto-join-size.",
                    static_cast<double>(options_.size));
  absl::MutexLock lock(&mutex_);
  samples->AddGauge("kvorum_auto_join_dead_voters",
                    "On the leader, the number of voters that wait for their replacement.",
                    static_cast<double>(dead_voters_.size()));
  samples->AddGauge("kvorum_auto_join_newcomers",
                    "On the leader, the number of newcomers that wait to join.",
                    static_cast<double>(newcomers_.size()));
}

void ReplacementStatus::Describe(kvorumpb::DescribeResponse* response) const {
  if (options_.size == 0) return;
  kvorumpb::Replacement& replacement = *response->mutable_replacement();
  replacement.set_size(options_.size);
  replacement.set_replace_after_milliseconds(
      std::chrono::duration_cast<std::chrono::milliseconds>(options_.replace_after).count());
  absl::MutexLock lock(&mutex_);
  for (const MemberId id : dead_voters_) replacement.add_dead_voters(id.value());
  replacement.set_successor(successor_.value());
  replacement.set_newcomers(static_cast<uint32_t>(newcomers_.size()));
  if (!newcomers_.empty()) replacement.set_obstacle(obstacle_);
}

}  // namespace kvorum::join
