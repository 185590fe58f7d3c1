#pragma once
// Prints a ClusterView and its findings as JSON.

#include <string>

#include "diagnosis/cluster_view.h"
#include "diagnosis/diagnosis.h"

namespace kvorum::diagnosis {

// Returns one line of ASCII JSON, whose fields docs/kvorumctl.md describes.
std::string StatusJson(const ClusterView& view, const Findings& findings);

}  // namespace kvorum::diagnosis
