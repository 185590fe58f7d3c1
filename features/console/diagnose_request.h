#pragma once
// Converts the body of POST /ui/diagnose, a kvorumpb.DiagnoseRequest in JSON, into a ClusterView.
//
// Anyone who can reach the port can send this request. The limits below and kMaxBodyBytes bound the
// time of the diagnosis and the size of its report, and are far above a real cluster's figures.

#include <string_view>

#include "base/status.h"
#include "features/health/cluster_view.h"

namespace kvorum::console {

inline constexpr int kMaxMembers = 64;
// The limits of the entries in lists, such as errors and certificates, of one member and of all.
inline constexpr int kMaxEntriesPerMember = 256;
inline constexpr int kMaxEntries = 2048;

// Returns InvalidArgument for malformed JSON, a member that occurs twice, or an exceeded limit.
// Leaves ClusterView::now unset.
StatusOr<health::ClusterView> ParseDiagnoseRequest(std::string_view json);

}  // namespace kvorum::console
