#include "features/health/doubts.h"

#include <algorithm>

#include "base/strings.h"
#include "base/url_credentials.h"

namespace kvorum::health {

IneffectiveSettings::IneffectiveSettings(const Doubts& doubts, server::Conditions& conditions)
    : conditions_(conditions) {
  constexpr auto kType = server::ConditionType::kSettingIneffective;
  constexpr size_t kMaxSettings = 8;  // Bounds the size of a DescribeResponse.
  size_t count = 0;
  for (const Doubt& doubt : doubts) {
    if (!doubt.ineffective || count == kMaxSettings) continue;
    ++count;
    const bool repeated = conditions.Has(kType, doubt.flag);
    conditions.Raise({.type = kType,
                      .subject = repeated ? StrCat(doubt.flag, "#", count) : doubt.flag,
                      .detail = MaskUrlCredentials(doubt.text)});
  }
}

void IneffectiveSettings::CollectMetrics(metrics::Samples* samples) const {
  const auto count = std::ranges::count(
      conditions_.Active(), server::ConditionType::kSettingIneffective, &server::Condition::type);
  samples->AddGauge("kvorum_ineffective_settings",
                    "The number of settings that leave a protection without effect, up to 8.",
                    static_cast<double>(count));
}

}  // namespace kvorum::health
