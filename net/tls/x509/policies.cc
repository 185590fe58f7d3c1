#include "net/tls/x509/policies.h"

#include <algorithm>

namespace kvorum::tls {
namespace {

const std::string& AnyPolicy() {
  static const auto* const oid = new std::string("\x55\x1d\x20\x00", 4);  // 2.5.29.32.0
  return *oid;
}

// Returns the policies that are valid for a certificate whose issuer expects `expected`. Only the
// deepest level of the RFC's policy tree is kept, because only its emptiness decides the result.
std::set<std::string> ValidPolicies(const std::set<std::string>& expected, const PolicyInfo& info,
                                    bool any_allowed) {
  std::set<std::string> valid;
  if (any_allowed && info.policies.contains(AnyPolicy())) valid = expected;
  for (const std::string& policy : info.policies) {
    if (policy != AnyPolicy() && (expected.contains(policy) || expected.contains(AnyPolicy()))) {
      valid.insert(policy);
    }
  }
  return valid;
}

// Returns the policies that a CA with the policies `valid` expects in the next certificate.
std::set<std::string> ExpectedPolicies(const std::set<std::string>& valid, const PolicyInfo& info,
                                       bool mapping_allowed) {
  std::set<std::string> expected;
  for (const std::string& policy : valid) {
    if (!info.mappings.contains(policy)) expected.insert(policy);
  }
  if (!mapping_allowed) return expected;
  for (const auto& [from, to] : info.mappings) {
    if (valid.contains(from) || valid.contains(AnyPolicy())) expected.insert(to.begin(), to.end());
  }
  return expected;
}

bool MapsAnyPolicy(const PolicyInfo& info) {
  return std::any_of(info.mappings.begin(), info.mappings.end(), [](const auto& mapping) {
    return mapping.first == AnyPolicy() || mapping.second.contains(AnyPolicy());
  });
}

}  // namespace

bool HasValidPolicies(const std::vector<const PolicyInfo*>& path) {
  if (path.empty()) return true;
  // Each counter is the number of certificates until its restriction applies.
  int64_t until_explicit = static_cast<int64_t>(path.size()) + 1;
  int64_t until_no_mapping = until_explicit;
  int64_t until_no_any = until_explicit;
  std::set<std::string> expected = {AnyPolicy()};
  bool all_have_policies = true;
  for (size_t i = 0; i + 1 < path.size(); ++i) {
    const PolicyInfo& ca = *path[i];
    all_have_policies = all_have_policies && !ca.policies.empty();
    if (all_have_policies && until_no_mapping > 0 && MapsAnyPolicy(ca)) return false;
    expected = ExpectedPolicies(ValidPolicies(expected, ca, until_no_any > 0 || ca.self_issued), ca,
                                until_no_mapping > 0);
    const auto advance = [&ca](int64_t* counter, std::optional<int64_t> limit) {
      if (!ca.self_issued && *counter > 0) --*counter;
      *counter = std::min(*counter, limit.value_or(*counter));
    };
    advance(&until_explicit, ca.require_explicit);
    advance(&until_no_mapping, ca.inhibit_mapping);
    advance(&until_no_any, ca.inhibit_any);
  }
  const PolicyInfo& leaf = *path.back();
  const bool required = until_explicit <= 1 || leaf.require_explicit == 0;
  return !required || !ValidPolicies(expected, leaf, until_no_any > 0).empty();
}

}  // namespace kvorum::tls
