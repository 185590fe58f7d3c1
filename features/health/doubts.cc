#include "features/health/doubts.h"

#include "base/url_credentials.h"
#include "base/utf8.h"
#include "proto/kvorum.pb.h"

namespace kvorum::health {

IneffectiveSettings::IneffectiveSettings(const Doubts& doubts) {
  constexpr size_t kMaxSettings = 8;  // Bounds the size of a DescribeResponse.
  for (const Doubt& doubt : doubts) {
    if (doubt.ineffective && settings_.size() < kMaxSettings) settings_.push_back(doubt);
  }
}

void IneffectiveSettings::CollectMetrics(metrics::Samples* samples) const {
  samples->AddGauge("kvorum_ineffective_settings",
                    "The number of settings that leave a protection without effect.",
                    static_cast<double>(settings_.size()));
}

void IneffectiveSettings::Describe(kvorumpb::DescribeResponse* response) const {
  for (const Doubt& doubt : settings_) {
    kvorumpb::Condition* const out = response->add_conditions();
    out->set_type("setting_ineffective");
    out->set_subject(doubt.flag);
    out->set_detail(Utf8OrEscaped(MaskUrlCredentials(doubt.text)));
  }
}

}  // namespace kvorum::health
