#include "features/backup/catalog/restore_points.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/time/civil_time.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::backup {
namespace {

constexpr std::array<std::string_view, 3> kPeriods = {"daily", "weekly", "monthly"};
constexpr int kMaxPointsPerPeriod = 1000;

// Returns the start of the period that begins `later` periods after the one that contains `time`.
Timestamp PeriodStart(size_t period, Timestamp time, int later) {
  constexpr absl::CivilDay kFirstDay(1970, 1, 1);
  const absl::CivilDay day = kFirstDay + time.time_since_epoch() / std::chrono::days(1);
  const std::array<absl::CivilDay, kPeriods.size()> starts = {
      day + later, absl::PrevWeekday(day + 1, absl::Weekday::monday) + int64_t{7} * later,
      absl::CivilDay(absl::CivilMonth(day) + later)};
  return ClampTimestamp(Timestamp(std::chrono::days(starts[period] - kFirstDay)));
}

}  // namespace

StatusOr<RestorePointPolicy> RestorePointPolicy::Parse(std::string_view text) {
  RestorePointPolicy policy;
  for (const absl::string_view item : absl::StrSplit(ToAbsl(text), ',', absl::SkipWhitespace())) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(absl::StripAsciiWhitespace(item), absl::MaxSplits('=', 1));
    const auto period =
        static_cast<size_t>(std::ranges::find(kPeriods, parts.first) - kPeriods.begin());
    int count = 0;
    if (period == kPeriods.size() || policy.counts_[period] != 0 ||
        !absl::SimpleAtoi(parts.second, &count) || count < 0 || count > kMaxPointsPerPeriod) {
      return absl::InvalidArgumentError(StrCat(
          GoQuote(ToStd(item)), " is invalid; give each of daily, weekly and monthly at most ",
          "once, with a number up to ", kMaxPointsPerPeriod, ", as in daily=7,monthly=12"));
    }
    policy.counts_[period] = count;
  }
  return policy;
}

std::optional<Timestamp> RestorePointPolicy::DueExpiry(std::span<const BaseName> points,
                                                       Timestamp now) const {
  std::optional<Timestamp> due;
  for (size_t period = 0; period < kPeriods.size(); ++period) {
    const Timestamp expiry = PeriodStart(period, now, counts_[period]);
    const auto suffices = [&](const BaseName& point) {
      return PeriodStart(period, point.time, 0) == PeriodStart(period, now, 0) &&
             point.expiry >= expiry;
    };
    if (counts_[period] == 0 || std::ranges::any_of(points, suffices)) continue;
    due = std::max(due.value_or(expiry), expiry);
  }
  return due;
}

std::vector<BaseName> RestorePointPolicy::Expired(std::vector<BaseName> points,
                                                  Timestamp now) const {
  if (!enabled()) return {};
  std::ranges::stable_sort(points, {}, &BaseName::time);
  std::vector<BaseName> expired;
  std::array<int, kPeriods.size()> left = counts_;
  for (size_t i = points.size(); i-- > 0;) {
    bool kept = points[i].expiry > now;
    for (size_t period = 0; period < kPeriods.size(); ++period) {
      const bool first = i == 0 || points[i - 1].time < PeriodStart(period, points[i].time, 0);
      if (first && left[period]-- > 0) kept = true;
    }
    if (!kept) expired.push_back(points[i]);
  }
  return expired;
}

}  // namespace kvorum::backup
