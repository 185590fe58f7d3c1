#include "server/health/slowness_check.h"

#include <algorithm>
#include <functional>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::server {
namespace {

struct ResourceTraits {
  const char* subject;
  std::optional<Duration> peer::Report::* figure;
  Duration threshold;
  const char* text;
};
constexpr ResourceTraits kResourceTraits[] = {
    {"cpu", &peer::Report::cpu_delay, std::chrono::milliseconds(25),
     "It lacks CPU time: its timers are late by "},
    {"disk", &peer::Report::disk_delay, std::chrono::milliseconds(50), "Its WAL syncs take "},
    {"link", &peer::Report::link_delay, std::chrono::milliseconds(100),
     "Its round trips to all peers have grown by "}};

// A member that is slow stays so until its median is below this multiple of its best peer's figure.
constexpr int kRecoveryRatio = 2;
// The threshold for a member none of whose peers provides figures.
constexpr Duration kSlowSyncWithoutPeers = std::chrono::milliseconds(250);
// An older sample of an idle disk may predate a slowdown of all members.
constexpr Duration kMaxSampleAge = std::chrono::seconds(5);

std::string DelayText(Duration delay) {
  const int64_t milliseconds = delay / std::chrono::milliseconds(1);
  return milliseconds == 0 ? "less than 1 ms" : StrCat(milliseconds, " ms");
}

// Distance is deliberate, so only an increase counts. If one link is unaffected, the cause is at
// the other ends.
std::optional<Duration> LeastLinkIncrease(const PeerMap& peers) {
  std::optional<Duration> least;
  for (const auto& [id, peer] : peers) {
    if (peer.link.round_trip == Duration::zero()) continue;
    const Duration increase = peer.link.round_trip - peer.link.best_round_trip;
    least = std::min(least.value_or(increase), increase);
  }
  return least;
}

}  // namespace

void SlownessCheck::Series::Add(TimePoint now, Duration sample) {
  std::shift_right(samples.begin(), samples.end(), 1);
  samples.front() = sample;
  sampled_at = now;
}

void SlownessCheck::Series::AddMean(TimePoint now, Total next) {
  if (next.count == total.count) return;
  Add(now, (next.time - total.time) / static_cast<int64_t>(next.count - total.count));
  total = next;
}

Duration SlownessCheck::Series::Largest(size_t nth) const {
  auto sorted = samples;
  std::ranges::sort(sorted, std::greater());
  return sorted[nth - 1];
}

SlownessCheck::Needs SlownessCheck::Sample(TimePoint now, Total ticks, Total syncs,
                                           const PeerMap& peers) {
  Needs needs;
  std::array<std::string, kResources> findings;
  {
    absl::MutexLock lock(&mutex_);
    series_[kCpu].AddMean(now, ticks);
    series_[kDisk].AddMean(now, syncs);
    series_[kLink].Add(now, LeastLinkIncrease(peers).value_or(Duration::zero()));
    bool found = false;
    for (const Resource resource : {kCpu, kDisk, kLink}) {
      Judge(resource, peers);
      if (!found) findings[resource] = series_[resource].evidence;
      found |= !findings[resource].empty();
      needs.reports |= series_[resource].Median() >= kResourceTraits[resource].threshold;
    }
    const Series& disk = series_[kDisk];
    const Duration slow = kResourceTraits[kDisk].threshold;
    needs.disk_test =
        disk.samples.front() >= slow ? disk.Largest(kSlowSamples) < slow : !disk.evidence.empty();
  }
  for (size_t i = 0; i < kResources; ++i) Publish(kResourceTraits[i].subject, findings[i]);
  return needs;
}

void SlownessCheck::Judge(Resource resource, const PeerMap& peers) {
  const ResourceTraits& traits = kResourceTraits[resource];
  Series& series = series_[resource];
  const bool was_slow = !series.evidence.empty();
  const Duration own = was_slow ? series.Median() : series.Largest(kSlowSamples);
  if (own < traits.threshold) return series.evidence.clear();

  const PeerFacts* best = nullptr;
  Duration theirs = Duration::max();
  bool may_get_figures = false;
  for (const auto& [id, peer] : peers) {
    if (resource == kCpu && peer.is_learner) continue;  // It has none of the clients' load.
    may_get_figures |= peer.report ? peer.report->cpu_delay.has_value() : peer.link.has_incarnation;
    const peer::Report* const report = peer.FreshReport(timeout_);
    if (report == nullptr || (report->*traits.figure).value_or(theirs) >= theirs) continue;
    // A starved peer responds late, whatever the link.
    if (resource == kLink && report->cpu_delay >= kResourceTraits[kCpu].threshold) continue;
    best = &peer;
    theirs = *(report->*traits.figure);
  }
  const std::string text = traits.text + DelayText(series.Median());
  if (best != nullptr) {
    const bool is_slow = own >= (was_slow ? kRecoveryRatio : kRatio) * theirs;
    series.evidence = is_slow ? StrCat(text, ", compared with ", DelayText(theirs), " on member ",
                                       Utf8OrEscaped(best->name), ".")
                              : "";
  } else if (!may_get_figures) {
    series.evidence = resource == kDisk && own >= kSlowSyncWithoutPeers ? text + "." : "";
  }
}

void SlownessCheck::Publish(const char* subject, const std::string& evidence) const {
  const bool was_slow = conditions_.Has(ConditionType::kMemberSlow, subject);
  if (evidence.empty()) {
    if (was_slow) LOG_INFO("this member is no longer slow", {"resource", subject});
    return conditions_.Clear(ConditionType::kMemberSlow, subject);
  }
  if (!was_slow) LOG_WARN("this member is slow", {"resource", subject}, {"detail", evidence});
  conditions_.Raise({.type = ConditionType::kMemberSlow,
                     .subject = subject,
                     .members = {self_},
                     .detail = evidence});
}

void SlownessCheck::AddToReport(TimePoint now, peer::Report* report) const {
  absl::MutexLock lock(&mutex_);
  for (size_t i = 0; i < kResources; ++i) {
    const Series& series = series_[i];
    if (now > series.sampled_at + kMaxSampleAge) continue;
    report->*kResourceTraits[i].figure =
        std::max(series.samples.front(), series.Largest(kSamples - kSlowSamples + 1));
  }
}

}  // namespace kvorum::server
