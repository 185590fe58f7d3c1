// The rules about certificates. Members often share one, such as their CA, which is reported once.

#include <absl/algorithm/container.h>

#include <map>
#include <set>
#include <tuple>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"
#include "features/health/time_text.h"
#include "net/tls/inspect/expiry.h"
#include "net/tls/inspect/remote_problems.h"

namespace kvorum::health {
namespace {

constexpr int64_t kExpiryCriticalDays = 7;

struct CertificateUse {
  Certificate certificate;
  bool retired = true;
  std::set<std::string> flags;
  std::vector<MemberId> members;
};

void DiagnoseCertificate(const ClusterView& view, const CertificateUse& use, Findings* findings) {
  const Certificate& certificate = use.certificate;
  const int64_t left = certificate.not_after - view.now;
  const std::string subject = StrCat(
      certificate.is_ca ? "The CA \"" : "The certificate \"", certificate.subject, "\" in ",
      ListText({use.flags.begin(), use.flags.end()}), " of ", MembersText(view, use.members));
  const std::string expiry = UtcTimeText(certificate.not_after);
  const bool is_future = left > 0 && view.now < certificate.not_before;
  Finding finding;
  if (left <= 0) {
    finding = NewFinding("certificate-expired", use.members,
                         StrCat(subject, " expired at ", expiry, "."));
  } else if (is_future) {
    finding = NewFinding(
        "certificate-not-yet-valid", use.members,
        StrCat(subject, " is not valid before ", UtcTimeText(certificate.not_before), "."));
  } else if (left < tls::kExpiryWarningDays * kSecondsPerDay) {
    finding = NewFinding("certificate-expiring", use.members,
                         StrCat(subject, " expires in ", TimeLeftText(left), ", at ", expiry, "."));
    if (left < kExpiryCriticalDays * kSecondsPerDay) finding.severity = Severity::kCritical;
  } else {
    return;
  }
  if (certificate.is_ca) {
    finding.page = "docs/tls.md#rotate-the-ca";
    if (is_future) {
      finding.severity = Severity::kWarning;  // It is harmless until it signs a certificate.
    } else if (left <= 0 && use.retired) {
      finding.severity = Severity::kNotice;
      finding.remedy = "The bundle has a valid CA too. Remove the expired one.";
    } else {
      finding.remedy = "Rotate the CA, and then remove it from the bundle.";
    }
  }
  findings->push_back(finding);
}

Finding RemoteFinding(const ClusterView& view, const std::string& type, const std::string& detail,
                      const std::vector<MemberId>& reporters) {
  const std::string summary =
      StrCat(QuotedText(detail), " This is reported by ", MembersText(view, reporters), ".");
  // No member is named as being at fault, because the reporters work.
  if (type == tls::kPeerAddressMismatch)
    return NewFinding("certificate-address-mismatch", {}, summary);
  if (type == tls::kClientCaRetiring) return NewFinding("certificate-ca-retiring", {}, summary);
  return NewFinding("client-certificate-expiring", {}, summary);
}

}  // namespace

bool IsRemoteCertificateProblem(const Condition& condition) {
  return condition.type == tls::kClientExpiring || condition.type == tls::kClientCaRetiring ||
         condition.type == tls::kPeerAddressMismatch;
}

void DiagnoseCertificates(const ClusterView& view, Findings* findings) {
  std::map<std::tuple<int64_t, int64_t, std::string, bool>, CertificateUse> uses;
  std::map<std::pair<std::string, std::string>, std::vector<MemberId>> remote;
  for (const Member& member : view.members) {
    if (!member.state) continue;
    for (const Condition& c : member.state->conditions) {
      if (IsRemoteCertificateProblem(c)) remote[{c.type, c.detail}].push_back(member.id);
    }
    for (const Certificate& c : member.state->certificates) {
      CertificateUse& use = uses[{c.not_after, c.not_before, c.subject, c.is_ca}];
      use.certificate = c;
      use.retired = use.retired && IsRetiredCa(c, *member.state, view.now);
      use.flags.insert("--" + c.flag);
      if (!absl::c_linear_search(use.members, member.id)) use.members.push_back(member.id);
    }
  }
  for (const auto& [key, use] : uses) DiagnoseCertificate(view, use, findings);
  for (const auto& [key, reporters] : remote) {
    findings->push_back(RemoteFinding(view, key.first, key.second, reporters));
  }
}

}  // namespace kvorum::health
