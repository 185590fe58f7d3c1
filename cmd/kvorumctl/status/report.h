#pragma once
// Prints a ClusterView and its findings as text that is safe for a terminal.

#include <string>

#include "features/health/cluster_view.h"
#include "features/health/diagnosis.h"

namespace kvorum::ctl {

// Returns the table of members, the findings with their remedies, and a verdict.
std::string StatusText(const health::ClusterView& view, const health::Findings& findings);

}  // namespace kvorum::ctl
