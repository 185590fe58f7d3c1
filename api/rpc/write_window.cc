#include "api/rpc/write_window.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include "base/metrics/metrics.h"

namespace kvorum::api {
namespace {

using Seconds = std::chrono::duration<double>;

constexpr double kLatenciesPerTarget = 2;
// A shorter queue harms nobody. This is also the shortest round.
constexpr Seconds kMinTarget = std::chrono::milliseconds(20);
constexpr double kNoTarget = std::numeric_limits<double>::infinity();
// With cycles of this length, their beginnings cost a flood a few percent of its throughput.
constexpr double kTargetsPerCycle = 20;
constexpr double kMaxCycleSeconds = 10;

metrics::Gauge& write_window_bytes = metrics::Default().AddGauge(
    "kvorum_write_window_bytes", "The bytes of writes that one client may have inside Raft.");

}  // namespace

WriteWindow::WriteWindow(ResponseBudget* budget) : budget_(*budget), target_(kNoTarget) {
  Publish(kBaseBytes);
}

void WriteWindow::OnApplied(const ResponseBudget::Reservation& write, TimePoint proposed,
                            TimePoint now) {
  const Duration latency = std::max(now - proposed, Duration(1));
  absl::MutexLock lock(&mutex_);
  last_applied_.store(now, std::memory_order_relaxed);
  round_.slowest = std::max(round_.slowest, latency);
  latency_.store(std::max(latency, latency_.load(std::memory_order_relaxed)),
                 std::memory_order_relaxed);
  if (proposed < cycle_begin_) return;
  const auto bytes = static_cast<double>(write.bytes());
  round_.bytes += bytes;
  round_.latency += bytes * Seconds(latency).count();
  round_.peak_bytes = std::max(round_.peak_bytes, write.bytes_ahead() + write.bytes());
  round_.first_applied = std::min(round_.first_applied, now);
  if (proposed < round_.first_applied || now - round_.first_applied < kMinTarget) return;
  EndRound(now);
  latency_.store(round_.slowest, std::memory_order_relaxed);
  round_ = {};
}

TimePoint WriteWindow::UrgentAt(TimePoint arrived, TimePoint deadline) const {
  if (deadline == TimePoint::max()) return deadline;
  const Duration timeout = deadline - arrived;
  const Duration wait = timeout / 2 - latency_.load(std::memory_order_relaxed);
  // If nothing has been applied meanwhile, the latency may have risen by any amount.
  return arrived + (last_applied() < arrived ? std::min(wait, timeout / 8) : wait);
}

void WriteWindow::EndRound(TimePoint now) {
  const double latency = round_.latency / round_.bytes;
  const auto peak = static_cast<double>(round_.peak_bytes);
  // By Little's law, this is the average that all clients had in flight.
  const double total = round_.latency / Seconds(now - round_.first_applied).count();
  const double least =
      std::max<double>(kBaseBytes - std::max(total - peak, 0.0), kSmallResponseBytes);
  target_ = std::min(target_, std::max(kLatenciesPerTarget * latency, kMinTarget.count()));
  const double cycle = std::min(kTargetsPerCycle * target_, kMaxCycleSeconds);
  double window = peak * target_ / latency;
  if (window <= least || Seconds(now - cycle_begin_).count() >= cycle) {
    // If the latency is all queue, the next target is half of this one.
    window = std::min(window, peak) / (2 * kLatenciesPerTarget);
    cycle_begin_ = now;
    target_ = kNoTarget;
  }
  Publish(std::max(window, least));
}

void WriteWindow::Publish(double window) {
  const auto bytes = static_cast<int64_t>(std::min<double>(window, INT32_MAX));
  budget_.SetWindow(bytes);
  write_window_bytes.Set(bytes);
}

}  // namespace kvorum::api
