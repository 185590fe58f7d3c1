#pragma once
// Finds the problems in a ClusterView. The diagnosis is a pure function, and its findings are
// plain text without markup, except that commands are in backticks. A command contains no text
// from the cluster, so it is safe to paste. The thresholds are those of deploy/monitoring.
//
// `kvorumctl status` and the web console share this folder, which does no I/O.

#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "features/health/catalog.h"
#include "features/health/cluster_view.h"

namespace kvorum::health {

struct Finding {
  Severity severity = Severity::kWarning;
  std::string code;  // A stable identifier for scripts; catalog.cc lists them.
  std::vector<MemberId> members;
  std::string summary;
  std::string remedy;
  std::string page;  // The documentation, such as "docs/space.md#the-disk-is-full".
};

using Findings = std::vector<Finding>;

// Returns the findings, the most severe first.
Findings Diagnose(const ClusterView& view);

// Returns the highest severity, or kNotice if there is no finding.
Severity WorstOf(const Findings& findings);

// Returns true if one of the findings has this code.
bool HasFinding(const Findings& findings, std::string_view code);

}  // namespace kvorum::health
