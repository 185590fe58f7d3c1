#include "features/health/doubts.h"

#include "base/strings.h"
#include "base/url_credentials.h"

namespace kvorum::health {

IneffectiveSettings::IneffectiveSettings(const Doubts& doubts, server::Conditions& conditions) {
  constexpr auto kType = server::ConditionType::kSettingIneffective;
  constexpr size_t kMaxSettings = 8;  // Bounds the size of a DescribeResponse.
  for (const Doubt& doubt : doubts) {
    if (!doubt.ineffective || count_ == kMaxSettings) continue;
    ++count_;
    const bool repeated = conditions.Has(kType, doubt.flag);
    conditions.Raise({.type = kType,
                      .subject = repeated ? StrCat(doubt.flag, "#", count_) : doubt.flag,
                      .detail = MaskUrlCredentials(doubt.text)});
  }
}

void IneffectiveSettings::CollectMetrics(metrics::Samples* samples) const {
  samples->AddGauge("kvorum_ineffective_settings",
                    "The number of settings that leave a protection without effect.",
                    static_cast<double>(count_));
}

}  // namespace kvorum::health
