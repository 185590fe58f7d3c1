#include "net/tls/x509/openssl_chain.h"

#include <algorithm>
#include <vector>

#include "net/tls/x509/certificate.h"
#include "net/tls/x509/go_chain.h"

namespace kvorum::tls {
namespace {

// The maximum number of CAs with the leaf's own name whose signature is checked.
constexpr size_t kNamesakesMax = 8;

// Returns the purpose for which a system CA's trust settings may allow or forbid its use.
int TrustFor(Usage usage) {
  return usage == Usage::kClientAuth ? X509_TRUST_SSL_CLIENT : X509_TRUST_SSL_SERVER;
}

bool IsCurrentAndUnderstood(X509_STORE_CTX* chain, X509* certificate) {
  if ((X509_get_extension_flags(certificate) & EXFLAG_CRITICAL) != 0) return false;
  return !ChecksTime(chain) || (X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
                                X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0);
}

bool IsStrong(X509* certificate) {
  constexpr int kMinBits = 80;  // The security bits that kSecurityLevel requires.
  int signature_bits = 0;
  X509_get_signature_info(certificate, nullptr, nullptr, &signature_bits, nullptr);
  EVP_PKEY* const key = X509_get0_pubkey(certificate);
  return key != nullptr && signature_bits >= kMinBits &&
         EVP_PKEY_get_security_bits(key) >= kMinBits;
}

bool ConstraintsAllow(X509* authority, X509* leaf) {
  auto* const constraints = static_cast<NAME_CONSTRAINTS*>(
      X509_get_ext_d2i(authority, NID_name_constraints, nullptr, nullptr));
  if (constraints == nullptr) return X509_get_ext_by_NID(authority, NID_name_constraints, -1) < 0;
  const bool allow = NAME_CONSTRAINTS_check(leaf, constraints) == X509_V_OK;
  NAME_CONSTRAINTS_free(constraints);
  return allow;
}

// Checks the rules that OpenSSL omits, for a path that begins with the leaf. OpenSSL has already
// limited the numbers of names and constraints.
bool IsAllowedPath(const std::vector<X509*>& path, Usage usage) {
  const uint32_t wanted = usage == Usage::kClientAuth ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
  const GeneralNames names = SansOf(path.front());
  return std::all_of(path.begin(), path.end(), [&](X509* certificate) {
    // OpenSSL reports all bits as set if the extension is absent.
    return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0 &&
           (certificate == path.front() ||
            !CoversExcludedHost(names, ConstraintsOf(certificate).excluded));
  });
}

// Returns true if the leaf is signed by a trusted CA with the same subject as the leaf. OpenSSL
// treats such a leaf as self-signed if it has no key identifier, and searches no further.
bool IsSignedByNamesake(X509_STORE_CTX* chain, Usage usage) {
  X509* const leaf = X509_STORE_CTX_get0_cert(chain);
  std::vector<X509Ptr> cas = TrustedWithSubject(chain, X509_get_issuer_name(leaf));
  cas.resize(std::min(cas.size(), kNamesakesMax));
  return IsStrong(leaf) && std::any_of(cas.begin(), cas.end(), [&](const X509Ptr& owner) {
           X509* const ca = owner.get();
           return X509_cmp(ca, leaf) != 0 && IsStrong(ca) && IsCurrentAndUnderstood(chain, ca) &&
                  X509_check_ca(ca) != 0 && ConstraintsAllow(ca, leaf) &&
                  X509_check_trust(ca, TrustFor(usage), 0) != X509_TRUST_REJECTED &&
                  X509_verify(leaf, X509_get0_pubkey(ca)) == 1 && IsAllowedPath({leaf, ca}, usage);
         });
}

}  // namespace

bool PassesOpenSslRules(X509_STORE_CTX* chain, Usage usage, const std::string& host) {
  X509* const leaf = X509_STORE_CTX_get0_cert(chain);
  if (!IsCurrentAndUnderstood(chain, leaf) || !HostError(leaf, host).empty()) return false;
  X509_VERIFY_PARAM* const how = X509_STORE_CTX_get0_param(chain);
  // Any certificate in the CA file is a trust anchor, and the leaf's key usage is ignored.
  X509_VERIFY_PARAM_set_flags(how, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_purpose(how, X509_PURPOSE_ANY);
  X509_VERIFY_PARAM_set_trust(how, TrustFor(usage));
  if (X509_verify_cert(chain) != 1) {
    return X509_STORE_CTX_get_error(chain) == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
           IsSignedByNamesake(chain, usage);
  }
  const STACK_OF(X509)* const built = X509_STORE_CTX_get0_chain(chain);
  std::vector<X509*> path;
  for (int i = 0; i < sk_X509_num(built); ++i) path.push_back(sk_X509_value(built, i));
  return IsAllowedPath(path, usage);
}

}  // namespace kvorum::tls
