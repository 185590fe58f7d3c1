#include "cmd/kvorum/flags/flag_warnings.h"

#include <string>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorum/flags/feature_gates.h"

namespace kvorum::flags {

void WarnOfFlags(const FlagValues& values, std::vector<LogLine>* lines) {
  const auto warn = [lines](std::string text) {
    lines->push_back({log::Level::kWarn, std::move(text), {}});
  };
  if (values.FlagOf(&values.config.max_snapshots).is_set) {
    warn("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.");
  }
  if (values.FlagOf(&values.v2_deprecation).is_set) {
    warn(
        "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is "
        "enforced, ignoring user input.");
  }
  for (const Flag& flag : values.flags) {
    if (!flag.traits.warn_if_changed || flag.IsDefault()) continue;
    warn(
        StrCat("--", flag.name, "=", flag.field.Text(), " is ignored: it has no effect in kvorum"));
  }
  if (values.config.logger == "capnslog") warn("--logger=capnslog is removed in v3.5; using zap");
  for (const OldFlag& flag : values.old_flags) {
    if (!flag.is_set) continue;
    std::string now = StrCat("--", flag.successor->name);
    if (!flag.gate.empty()) {
      now += StrCat("=", flag.gate,
                    FeatureEnabled(values.feature_gates, flag.gate) ? "=true" : "=false");
    }
    warn(StrCat("--", flag.name, " is an etcd 3.6 flag that was removed in 3.7. Use ", now,
                " instead."));
  }
  if (values.config.unsafe_no_fsync) {
    warn(
        "--unsafe-no-fsync is set: writes are not synced to disk, so a power loss or host crash "
        "loses acknowledged writes and may leave the data directory unusable");
  }
}

}  // namespace kvorum::flags
