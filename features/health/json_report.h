#pragma once
// Prints a ClusterView and its findings as JSON.

#include <string>

#include "features/health/cluster_view.h"
#include "features/health/diagnosis.h"

namespace kvorum::health {

// Returns one line of ASCII JSON, whose fields docs/kvorumctl.md describes.
std::string StatusJson(const ClusterView& view, const Findings& findings);

}  // namespace kvorum::health
