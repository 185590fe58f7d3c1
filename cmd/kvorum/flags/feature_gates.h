#pragma once
// Parses --feature-gates, which has the form "Name=bool,Name=bool". Follows etcd
// server/features/etcd_features.go and pkg/featuregate.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/config.h"

namespace kvorum::flags {

// Merges `text` into the canonical value `before`, so that repeated flags accumulate. AllAlpha and
// AllBeta affect only the gates that are not set yet. Returns InvalidArgument with etcd's message
// for an unknown gate or an invalid value.
StatusOr<std::string> MergeFeatureGates(std::string_view before, std::string_view text);

// Returns the state of a gate in the canonical value `gates`. A gate that was set neither by name
// nor by AllAlpha or AllBeta has its default.
bool FeatureEnabled(std::string_view gates, std::string_view name);

// Returns every gate with its state in `gates`.
std::vector<server::Feature> AllFeatures(std::string_view gates);

}  // namespace kvorum::flags
