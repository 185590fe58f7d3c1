#include "features/join/service/replacement_status.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "base/utf8.h"
#include "features/join/service/replacement.h"
#include "proto/kvorum.pb.h"

namespace kvorum::join {
namespace {

constexpr size_t kMaxCountedNewcomers = 100;
constexpr size_t kMaxObstacleBytes = 1000;
constexpr size_t kMaxRejections = 16;

std::string NamedObstacle(const State& sender, const std::string& obstacle) {
  if (obstacle.empty()) return "";
  return Utf8OrEscaped(
      MaskUrlCredentials(StrCat(sender.name, ": ", obstacle)).substr(0, kMaxObstacleBytes));
}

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
      return now - newcomer.second.seen > request_interval_ ||
             view.table.members.contains(newcomer.first);
    });
    for (auto& [id, newcomer] : newcomers_) {
      if (now - newcomer.answered <= request_interval_) continue;
      newcomer.accepted = false;
      newcomer.refusal.clear();
    }
  }
  for (const MemberId id : dead) {
    if (std::ranges::find(before, id) != before.end()) continue;
    LOG_WARN("auto-join considers a voter dead; a newcomer may replace it",
             {"member-id", HexId(id)}, {"member-name", view.table.members.at(id).name},
             {"unreachable-for", view.health.SilentTime(id)});
  }
  for (const MemberId id : before) {
    if (view.table.members.contains(id) && view.health.IsHealthy(id)) {
      LOG_INFO("auto-join no longer considers a voter dead", {"member-id", HexId(id)});
    }
  }
}

void ReplacementStatus::OnRequest(const Request& request) {
  const State& sender = request.sender;
  if (options_.size == 0 || sender.phase != Phase::kEmpty) return;
  absl::MutexLock lock(&mutex_);
  if (newcomers_.size() >= kMaxCountedNewcomers && !newcomers_.contains(sender.id)) return;
  Newcomer& newcomer = newcomers_[sender.id];
  newcomer.seen = clock_.Now();
  newcomer.peer_urls = sender.peer_urls;
  newcomer.obstacle = NamedObstacle(sender, request.obstacle);
}

void ReplacementStatus::OnResponse(const Request& request, const Verdict& verdict) {
  absl::MutexLock lock(&mutex_);
  const auto found = newcomers_.find(request.sender.id);
  if (found == newcomers_.end() || verdict.kind != Verdict::Kind::kWait) return;
  Newcomer& newcomer = found->second;
  newcomer.answered = clock_.Now();
  newcomer.refusal = NamedObstacle(request.sender, ObstacleText(verdict.reason, verdict.detail));
  newcomer.accepted = newcomer.refusal.empty();
  if (newcomer.accepted) obstacle_ = verdict.detail;
}

size_t ReplacementStatus::CountSpares() const {
  return static_cast<size_t>(std::ranges::count_if(newcomers_, [](const auto& entry) {
    return entry.second.accepted && entry.second.obstacle.empty();
  }));
}

std::vector<std::string> ReplacementStatus::Rejections() const {
  std::vector<std::string> texts;
  for (const auto& [id, newcomer] : newcomers_) {
    const std::string& text = newcomer.obstacle.empty() ? newcomer.refusal : newcomer.obstacle;
    if (!text.empty() && texts.size() < kMaxRejections) texts.push_back(text);
  }
  return texts;
}

std::string ReplacementStatus::LackOfSpares() const {
  absl::MutexLock lock(&mutex_);
  if (CountSpares() > 0) return "";
  const std::vector<std::string> rejections = Rejections();
  if (!rejections.empty()) return "no newcomer can join: " + rejections.front();
  return newcomers_.empty() ? "no spare is waiting; start a new host first"
                            : "the leader has not accepted a newcomer as a spare yet";
}

std::set<std::string> ReplacementStatus::NewcomerUrls() const {
  std::set<std::string> urls;
  absl::MutexLock lock(&mutex_);
  for (const auto& [id, newcomer] : newcomers_) {
    urls.insert(newcomer.peer_urls.begin(), newcomer.peer_urls.end());
  }
  return urls;
}

void ReplacementStatus::CollectMetrics(metrics::Samples* samples) const {
  samples->AddGauge("kvorum_auto_join_size", "The value of --auto-join-size.",
                    static_cast<double>(options_.size));
  absl::MutexLock lock(&mutex_);
  samples->AddGauge("kvorum_auto_join_dead_voters",
                    "On the leader, the number of voters that wait for their replacement.",
                    static_cast<double>(dead_voters_.size()));
  samples->AddGauge("kvorum_auto_join_newcomers",
                    "On the leader, the number of newcomers that could take a free place.",
                    static_cast<double>(CountSpares()));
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
  replacement.set_newcomers(static_cast<uint32_t>(CountSpares()));
  if (replacement.newcomers() > 0) replacement.set_obstacle(obstacle_);
  for (const std::string& text : Rejections()) replacement.add_rejected_newcomers(text);
}

}  // namespace kvorum::join
