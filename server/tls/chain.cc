#include "server/tls/chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <vector>

#include "base/go/go_quote.h"
#include "server/tls/names.h"
#include "server/tls/pem.h"

namespace kvorum::server::tls {
namespace {

// The maximum number of chain links, and of CAs with the same name, that are examined after OpenSSL
// has failed to build a chain. Signature checks are expensive, and the peer may send a long chain.
constexpr int kTriedMax = 8;

// Formats the time in RFC 3339, such as "2026-11-21T22:00:00+01:00", or with "Z" for UTC.
std::string TimeText(const std::tm& t, long offset_seconds) {
  char text[64];
  const size_t n = std::strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &t);
  std::string all(text, n);
  if (offset_seconds == 0) return all + "Z";
  const auto two_digits = [](long n) { return (n < 10 ? "0" : "") + std::to_string(n); };
  const long minutes = std::abs(offset_seconds) / 60;
  return all + (offset_seconds < 0 ? "-" : "+") + two_digits(minutes / 60) + ":" +
         two_digits(minutes % 60);
}

std::string NowText() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  return TimeText(local, local.tm_gmtoff);
}

std::string BoundText(const ASN1_TIME* bound) {
  std::tm utc{};
  return ASN1_TIME_to_tm(bound, &utc) == 1 ? TimeText(utc, 0) : std::string();
}

// Returns an error message if the certificate is expired or not yet valid, or else an empty string.
std::string ExpiryError(X509* certificate) {
  constexpr std::string_view kExpired = "x509: certificate has expired or is not yet valid: ";
  const ASN1_TIME* const from = X509_get0_notBefore(certificate);
  const ASN1_TIME* const to = X509_get0_notAfter(certificate);
  if (X509_cmp_current_time(from) >= 0) {
    return std::string(kExpired) + "current time " + NowText() + " is before " + BoundText(from);
  }
  if (X509_cmp_current_time(to) <= 0) {
    return std::string(kExpired) + "current time " + NowText() + " is after " + BoundText(to);
  }
  return {};
}

std::string_view SignatureKindName(int kind) {
  return kind == EVP_PKEY_RSA ? "RSA" : kind == EVP_PKEY_EC ? "ECDSA" : "Ed25519";
}

std::string_view KeyTypeName(int kind) {
  return kind == EVP_PKEY_RSA  ? "*rsa.PublicKey"
         : kind == EVP_PKEY_EC ? "*ecdsa.PublicKey"
                               : "ed25519.PublicKey";
}

std::string_view SignatureFailure(int kind) {
  return kind == EVP_PKEY_RSA  ? "crypto/rsa: verification error"
         : kind == EVP_PKEY_EC ? "x509: ECDSA verification failure"
                               : "x509: Ed25519 verification failure";
}

// Returns the reason why `authority` cannot have signed `child`, or an empty string if it did.
std::string SignatureError(X509* child, X509* authority) {
  if (X509_check_ca(authority) == 0 ||
      (X509_get_key_usage(authority) & X509v3_KU_KEY_CERT_SIGN) == 0) {
    return "x509: invalid signature: parent certificate cannot sign this kind of certificate";
  }
  EVP_PKEY* const key = X509_get0_pubkey(authority);
  if (key == nullptr) return "x509: cannot verify signature: algorithm unimplemented";
  int digest = 0;
  int signature_kind = 0;
  const int key_kind = EVP_PKEY_get_base_id(key);
  X509_get_signature_info(child, &digest, &signature_kind, nullptr, nullptr);
  if (signature_kind == EVP_PKEY_RSA_PSS) signature_kind = EVP_PKEY_RSA;
  if (signature_kind != key_kind) {
    return "x509: signature algorithm specifies an " +
           std::string(SignatureKindName(signature_kind)) +
           " public key, but have public key of type " + std::string(KeyTypeName(key_kind));
  }
  const bool good = X509_verify(child, key) == 1;
  ERR_clear_error();
  return good ? std::string() : std::string(SignatureFailure(key_kind));
}

std::string FirstEntry(X509* certificate, int nid) {
  char text[256];
  const int n = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), nid, text,
                                          static_cast<int>(sizeof(text)));
  return n > 0 ? std::string(text, static_cast<size_t>(n)) : std::string();
}

std::string NameForHint(X509* certificate) {
  if (std::string name = CommonName(certificate); !name.empty()) return name;
  if (std::string name = FirstEntry(certificate, NID_organizationName); !name.empty()) return name;
  BIGNUM* const number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), nullptr);
  char* const decimal = number == nullptr ? nullptr : BN_bn2dec(number);
  std::string name = "serial:" + std::string(decimal == nullptr ? "" : decimal);
  OPENSSL_free(decimal);
  BN_free(number);
  return name;
}

// Checks a CA that has the name of the child's issuer and is `depth` levels above the leaf. The
// verdict is kUnknownAuthority only if the CA did not sign `child`.
ChainResult CheckCa(X509* child, X509* authority, int depth) {
  if (const std::string why = SignatureError(child, authority); !why.empty()) {
    return {Verdict::kUnknownAuthority,
            "x509: certificate signed by unknown authority (possibly because of " + GoQuote(why) +
                " while trying to verify candidate authority certificate " +
                GoQuote(NameForHint(authority)) + ")"};
  }
  if ((X509_get_extension_flags(authority) & EXFLAG_CRITICAL) != 0) {
    return {Verdict::kRefused, "x509: unhandled critical extension"};
  }
  if (std::string error = ExpiryError(authority); !error.empty()) {
    return {Verdict::kExpired, std::move(error)};
  }
  if (const long limit = X509_get_pathlen(authority); limit >= 0 && depth - 1 > limit) {
    return {Verdict::kRefused, "x509: too many intermediates for path length constraint"};
  }
  return {};
}

// Returns the trusted CAs whose subject is the issuer of `child`, excluding `child` itself.
std::vector<X509Ptr> IssuersFor(X509_STORE_CTX* chain, X509* child) {
  STACK_OF(X509)* const all = X509_STORE_CTX_get1_certs(chain, X509_get_issuer_name(child));
  std::vector<X509Ptr> cas;
  for (int i = 0; i < std::min(sk_X509_num(all), kTriedMax); ++i) {
    X509* const authority = sk_X509_value(all, i);
    if (X509_cmp(authority, child) == 0) continue;
    X509_up_ref(authority);
    cas.emplace_back(authority);
  }
  sk_X509_pop_free(all, X509_free);
  ERR_clear_error();
  return cas;
}

// Checks the result of IssuersFor, and returns the first failure.
ChainResult CheckStore(X509_STORE_CTX* chain, X509* child, int depth) {
  ChainResult result;
  for (const X509Ptr& authority : IssuersFor(chain, child)) {
    result = CheckCa(child, authority.get(), depth);
    if (result.verdict != Verdict::kTrusted) break;
  }
  ERR_clear_error();
  return result;
}

// Explains why verification failed by checking each link of the partial chain that OpenSSL built.
ChainResult NoChain(X509_STORE_CTX* chain) {
  ChainResult result;
  const STACK_OF(X509)* const built = X509_STORE_CTX_get0_chain(chain);
  const int length = sk_X509_num(built);
  const int links = std::min(length - 1, kTriedMax);
  for (int i = 0; i < links && result.verdict == Verdict::kTrusted; ++i) {
    result = CheckCa(sk_X509_value(built, i), sk_X509_value(built, i + 1), i + 1);
  }
  if (result.verdict == Verdict::kTrusted && length > 0) {
    result = CheckStore(chain, sk_X509_value(built, length - 1), length);
  }
  if (result.verdict != Verdict::kTrusted) return result;
  return {Verdict::kUnknownAuthority, "x509: certificate signed by unknown authority"};
}

ChainResult ResultOf(X509_STORE_CTX* chain) {
  switch (X509_STORE_CTX_get_error(chain)) {
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
    case X509_V_ERR_SUBTREE_MINMAX:
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE:
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX:
    case X509_V_ERR_UNSUPPORTED_NAME_SYNTAX:
      return {Verdict::kRefused,
              "x509: a root or intermediate certificate is not authorized to sign for this name: " +
                  std::string(X509_verify_cert_error_string(X509_STORE_CTX_get_error(chain)))};
    default:
      return NoChain(chain);
  }
}

// Returns false if the certificate's extended key usage excludes `usage`.
bool IsMeantFor(X509* certificate, Usage usage) {
  const uint32_t wanted = usage == Usage::kClientAuth ? XKU_SSL_CLIENT : XKU_SSL_SERVER;
  // OpenSSL reports all bits as set if the extension is absent.
  return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0;
}

// Applies the same check to every certificate in the chain.
bool IsMeantFor(X509_STORE_CTX* chain, Usage usage) {
  const STACK_OF(X509)* const built = X509_STORE_CTX_get0_chain(chain);
  for (int i = 0; i < sk_X509_num(built); ++i) {
    if (!IsMeantFor(sk_X509_value(built, i), usage)) return false;
  }
  return true;
}

bool IsStrong(X509* certificate) {
  // OpenSSL's security level 1: no SHA-1, and RSA keys of at least 1024 bits.
  constexpr int kMinBits = 80;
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

// Returns true if the leaf is signed by a trusted CA with the same subject as the leaf. OpenSSL
// treats such a leaf as self-signed if it has no key identifier, and searches no further, whereas
// Go checks the signature. Users create such certificates when they vary only the SANs.
bool IsSignedBySameSubject(X509_STORE_CTX* chain, Usage usage) {
  X509* const leaf = X509_STORE_CTX_get0_cert(chain);
  if (!IsStrong(leaf)) return false;
  const std::vector<X509Ptr> all = IssuersFor(chain, leaf);
  const bool found = std::any_of(all.begin(), all.end(), [&](const X509Ptr& authority) {
    return IsStrong(authority.get()) && IsMeantFor(authority.get(), usage) &&
           ConstraintsAllow(authority.get(), leaf) &&
           CheckCa(leaf, authority.get(), 1).verdict == Verdict::kTrusted;
  });
  ERR_clear_error();
  return found;
}

// Performs the checks that need only the leaf: critical extensions, expiry and host name.
ChainResult CheckLeaf(X509* leaf, const std::string& host) {
  if ((X509_get_extension_flags(leaf) & EXFLAG_CRITICAL) != 0) {
    return {Verdict::kRefused, "x509: unhandled critical extension"};
  }
  if (std::string error = ExpiryError(leaf); !error.empty()) {
    return {Verdict::kExpired, std::move(error)};
  }
  if (host.empty()) return {};
  const PeerIdentity names = IdentityOf(leaf);
  if (IsGoodFor(names, host)) return {};
  const bool has_san = X509_get_ext_by_NID(leaf, NID_subject_alt_name, -1) >= 0;
  return {Verdict::kRefused, HostnameError(names, has_san, host)};
}

}  // namespace

ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host) {
  ChainResult leaf = CheckLeaf(X509_STORE_CTX_get0_cert(chain), host);
  if (leaf.verdict != Verdict::kTrusted) return leaf;
  X509_VERIFY_PARAM* const how = X509_STORE_CTX_get0_param(chain);
  // Go accepts any certificate in the CA file as a trust anchor, and ignores key usage. Extended
  // key usage is checked below.
  X509_VERIFY_PARAM_set_flags(how, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_purpose(how, X509_PURPOSE_ANY);
  const bool trusted = X509_verify_cert(chain) == 1;
  ERR_clear_error();
  const bool by_same_subject =
      !trusted && X509_STORE_CTX_get_error(chain) == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
      IsSignedBySameSubject(chain, usage);
  if (!trusted && !by_same_subject) return ResultOf(chain);
  if (!IsMeantFor(chain, usage)) {
    return {Verdict::kRefused, "x509: certificate specifies an incompatible key usage"};
  }
  return {};
}

}  // namespace kvorum::server::tls
