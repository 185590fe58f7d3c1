#pragma once
// Parses --feature-gates, which has the form "Name=bool,Name=bool". Follows etcd
// server/features/etcd_features.go and pkg/featuregate.

#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "server/config.h"

namespace kvorum::flags {

struct FeatureGate {
  // A beta gate is on by default. kAll is the stage of AllAlpha and AllBeta.
  enum class Stage { kAll, kAlpha, kBeta };

  std::string_view name;
  Stage stage;
  bool server::Config::* field = nullptr;  // Null if the member does not read the gate.
  std::string_view old_flag;               // The equivalent flag of etcd 3.6, if there is one.
};

std::span<const FeatureGate> AllFeatureGates();

// Merges `text` into the canonical value `before`, so that repeated flags accumulate. AllAlpha and
// AllBeta affect only the gates that are not set yet. Returns InvalidArgument with etcd's message
// for an unknown gate or an invalid value.
StatusOr<std::string> MergeFeatureGates(std::string_view before, std::string_view text);

// Returns the state of a gate in the canonical value `gates`. A gate that was set neither by name
// nor by AllAlpha or AllBeta has its default.
bool FeatureEnabled(std::string_view gates, std::string_view name);

// Sets `features` and the field of each gate from the canonical value `gates`.
void SetFeatureGates(std::string_view gates, server::Config* config);

}  // namespace kvorum::flags
