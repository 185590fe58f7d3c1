#pragma once
// The groups of rules that Diagnose applies, and their shared phrases.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "features/health/cluster_view.h"
#include "features/health/diagnosis.h"

namespace kvorum::health {

void DiagnoseAvailability(const ClusterView& view, Findings* findings);
void DiagnoseClusterSize(const ClusterView& view, Findings* findings);
void DiagnoseConditions(const ClusterView& view, Findings* findings);
void DiagnosePlacement(const ClusterView& view, Findings* findings);
void DiagnoseSettings(const ClusterView& view, Findings* findings);
void DiagnoseSpace(const ClusterView& view, Findings* findings);
void DiagnoseBackup(const ClusterView& view, Findings* findings);
void DiagnoseDrills(const ClusterView& view, Findings* findings);
void DiagnoseCertificates(const ClusterView& view, Findings* findings);
// Returns true if DiagnoseCertificates reports the condition, instead of DiagnoseConditions.
bool IsRemoteCertificateProblem(const Condition& condition);

// Adapts each remedy to the members and to the other findings, after all rules have run.
void ReconcileRemedies(const ClusterView& view, Findings* findings);

// Returns a finding with the severity, remedy and page that the catalog has for `code`.
Finding NewFinding(std::string_view code, const std::vector<MemberId>& members,
                   std::string summary);

// Returns "member a" or "members a, b and c".
std::string MembersText(const ClusterView& view, const std::vector<MemberId>& ids);
// Returns "a, b and c".
std::string ListText(const std::vector<std::string>& items);
// Shortens a text from the cluster, and replaces its backticks, which would mark a command of ours.
std::string QuotedText(const std::string& text);
// Returns, for example, "1 day" or "2 days".
std::string CountText(uint64_t count, std::string_view noun);

}  // namespace kvorum::health
