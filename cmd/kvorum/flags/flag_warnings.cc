#include "cmd/kvorum/flags/flag_warnings.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_table.h"

namespace kvorum::flags {

void WarnOfFlags(const FlagValues& values, std::vector<LogLine>* lines) {
  constexpr std::pair<std::string_view, std::string_view> kDeprecated[] = {
      {"max-snapshots", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."},
      {"v2-deprecation",
       "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is "
       "enforced, ignoring user input."}};
  for (const auto& [flag, text] : kDeprecated) {
    if (values.IsSet(flag)) lines->push_back({log::Level::kWarn, std::string(text), {}});
  }
  const FlagValues defaults;
  for (const FlagDefinition& flag : AllFlags()) {
    const std::string& value = values.Text(flag.name);
    if (flag.support != Support::kNoEffect || value == defaults.Text(flag.name)) continue;
    lines->push_back(
        {log::Level::kWarn,
         StrCat("--", flag.name, "=", value, " is ignored: it has no effect in kvorum"),
         {}});
  }
  if (values.Text("logger") == "capnslog") {
    lines->push_back({log::Level::kWarn, "--logger=capnslog is removed in v3.5; using zap", {}});
  }
  for (const FlagDefinition& flag : OldFlags()) {
    if (!values.IsSet(flag.name)) continue;
    std::string now = StrCat("--", flag.choices);
    if (flag.kind == Kind::kFeature) {
      const bool on = FeatureEnabled(values.Text("feature-gates"), flag.choices);
      now = StrCat("--feature-gates=", flag.choices, on ? "=true" : "=false");
    }
    lines->push_back({log::Level::kWarn,
                      StrCat("--", flag.name, " is an etcd 3.6 flag that was removed in 3.7. Use ",
                             now, " instead."),
                      {}});
  }
}

}  // namespace kvorum::flags
