#include "api/rpc/write_window.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/metrics/metrics.h"

namespace kvorum::api {
namespace {

constexpr double kMinTargetSeconds = 0.02;
constexpr double kInitialWindowBytes = 1 << 20;
constexpr Duration kMinRoundTime = std::chrono::milliseconds(10);
// A client with this much in flight counts as a flood, even if its window is larger.
constexpr double kFloodBytes = 2 << 20;
// With these intervals, draining costs a flood a few percent of its throughput.
constexpr double kTargetsPerDrain = 20;
constexpr double kMinSecondsPerDrain = 1;
constexpr double kMaxSecondsPerDrain = 15;

metrics::Gauge& write_window_bytes = metrics::Default().AddGauge(
    "kvorum_write_window_bytes", "The bytes of writes that one client may have inside Raft.");

// Returns the target for an unloaded latency. A large write is mostly work, and needs only a few
// others to fill the pipeline. A small one mostly waits for syncs and round trips, which only long
// batches amortize, above all on a slow disk.
double TolerableSeconds(double latency, double bytes) {
  const double for_batches = std::clamp(latency * 1000, 6.0, 12.0);
  return latency * (2 + for_batches / (1 + bytes / WriteWindow::kMinBytes));
}

}  // namespace

WriteWindow::WriteWindow(ResponseBudget* budget)
    : budget_(*budget),
      window_(kInitialWindowBytes),
      target_(kMinTargetSeconds),
      last_tolerable_(std::numeric_limits<double>::infinity()),
      flooded_for_(kMinSecondsPerDrain) {
  Publish();
}

void WriteWindow::OnApplied(const ResponseBudget::Reservation& write, TimePoint proposed,
                            TimePoint now) {
  using Seconds = std::chrono::duration<double>;
  absl::MutexLock lock(&mutex_);
  last_applied_.store(now, std::memory_order_relaxed);
  round_.loaded |= write.bytes_ahead() >= kMinBytes;
  if (draining_ && round_.loaded) {
    round_ = {.begin = now};
    return;
  }
  if (proposed < round_.begin) return;
  const auto bytes = static_cast<double>(write.bytes());
  const double latency = Seconds(std::max(now - proposed, Duration(1))).count();
  round_.bytes += bytes;
  round_.latency += bytes * latency;
  round_.tolerable += bytes * TolerableSeconds(latency, bytes);
  round_.peak_bytes = std::max(round_.peak_bytes, write.bytes_ahead() + write.bytes());
  round_.first_applied = std::min(round_.first_applied, now);
  if (proposed < round_.first_applied || now - round_.begin < kMinRoundTime) return;
  EndRound();
  round_ = {.begin = now};
  Publish();
}

void WriteWindow::EndRound() {
  const double latency = round_.latency / round_.bytes;
  const double tolerable = std::max(round_.tolerable / round_.bytes, kMinTargetSeconds);
  const auto peak = static_cast<double>(round_.peak_bytes);
  if (round_.loaded) {
    const bool missed = latency > target_;
    if (missed || peak >= std::min(window_, kFloodBytes)) flooded_for_ += 2 * latency;
    // The throughput of a smaller load says little about the capacity.
    if (missed) window_ = peak >= kFloodBytes ? 0 : window_ / 2;
    target_ = std::min(target_, tolerable);
    draining_ = flooded_for_ >=
                std::clamp(kTargetsPerDrain * target_, kMinSecondsPerDrain, kMaxSecondsPerDrain);
  } else {
    // Raising the target requires two rounds, because one may have met a stall.
    const double target = std::min(tolerable, std::exchange(last_tolerable_, tolerable));
    draining_ = draining_ && tolerable > 1.5 * target;
    // The window has shrunk in vain if the previous target was unreachable.
    if (target > 2 * target_) window_ = std::max(window_, kFloodBytes);
    target_ = target;
    flooded_for_ = 0;
  }
  window_ = std::max(window_, peak / latency * target_);
}

void WriteWindow::Publish() {
  const auto open = static_cast<int64_t>(std::clamp<double>(window_, kMinBytes, INT32_MAX));
  const int64_t bytes = draining_ ? kMinBytes : open;
  budget_.SetWindow(bytes);
  write_window_bytes.Set(bytes);
}

}  // namespace kvorum::api
