#pragma once
// Certificate policy validation (RFC 5280, section 6.1) for a verifier that accepts any policy. A
// path then fails only if one of its certificates requires an explicit policy, and no policy is
// valid along the whole path.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace kvorum::tls {

// The policy extensions of a certificate. A policy is the DER contents of its OID.
struct PolicyInfo {
  std::set<std::string> policies;
  std::map<std::string, std::set<std::string>> mappings;  // From the issuer's to the subject's.
  // The number of further certificates after which each restriction applies.
  std::optional<int64_t> require_explicit;
  std::optional<int64_t> inhibit_mapping;
  std::optional<int64_t> inhibit_any;
  bool self_issued = false;
};

// `path` begins with the certificate that the trust anchor has issued, and ends with the leaf.
bool HasValidPolicies(const std::vector<const PolicyInfo*>& path);

}  // namespace kvorum::tls
