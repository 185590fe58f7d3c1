#pragma once
// Name constraints (RFC 5280, section 4.2.1.10) with the rules and messages of Go's crypto/x509.
// They apply to DNS, IP, email and URI SANs, but never to the subject. A domain in any constraint
// includes its subdomains, and a domain with a leading dot includes only those.

#include <cstddef>
#include <string>
#include <vector>

#include "base/status.h"

namespace kvorum::tls {

// The SANs of a certificate, or the subtrees of a constraint.
struct GeneralNames {
  std::vector<std::string> dns;
  std::vector<std::string> ips;  // As bytes. In a constraint, the mask follows the address.
  std::vector<std::string> emails;
  std::vector<std::string> uris;  // In a constraint, these are domains.

  size_t size() const { return dns.size() + ips.size() + emails.size() + uris.size(); }
};

struct NameConstraints {
  GeneralNames permitted;
  GeneralNames excluded;
};

// These return an error for the names that make Go reject a certificate as malformed.
Status CheckSanSyntax(const GeneralNames& names);
Status CheckConstraintSyntax(const GeneralNames& subtrees);

// Returns the first violation, or "" if there is none. The time is proportional to the number of
// names multiplied by the number of subtrees.
std::string ConstraintViolation(const GeneralNames& names, const NameConstraints& constraints);

}  // namespace kvorum::tls
