#include "net/tls/x509/signature.h"

#include <openssl/core_names.h>

#include <cstdint>
#include <string_view>

#include "base/strings.h"
#include "net/tls/files/key_kind.h"

namespace kvorum::tls {
namespace {

constexpr int kRsaBitsMin = 1024;
constexpr int kRsaExponentBitsMax = 31;
constexpr char kUnimplemented[] = "x509: cannot verify signature: algorithm unimplemented";

std::string_view SignatureKindName(int kind) {
  if (IsMlDsa(kind)) return OBJ_nid2ln(kind);
  return kind == EVP_PKEY_RSA ? "RSA" : kind == EVP_PKEY_EC ? "ECDSA" : "Ed25519";
}

std::string_view KeyTypeName(int kind) {
  if (IsMlDsa(kind)) return OBJ_nid2ln(kind);
  return kind == EVP_PKEY_RSA  ? "*rsa.PublicKey"
         : kind == EVP_PKEY_EC ? "*ecdsa.PublicKey"
                               : "ed25519.PublicKey";
}

std::string_view SignatureFailure(int kind) {
  if (IsMlDsa(kind)) return "x509: ML-DSA verification failure";
  return kind == EVP_PKEY_RSA  ? "crypto/rsa: verification error"
         : kind == EVP_PKEY_EC ? "x509: ECDSA verification failure"
                               : "x509: Ed25519 verification failure";
}

std::string InsecureAlgorithm(std::string_view name) {
  return StrCat("x509: cannot verify signature: insecure algorithm ", name);
}

}  // namespace

std::string KeyError(X509* certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(certificate);
  const int kind = KeyKindOf(key);
  if (kind == EVP_PKEY_EC || kind == EVP_PKEY_ED25519 || IsMlDsa(kind)) return "";
  if (kind != EVP_PKEY_RSA) return kUnimplemented;
  if (const int bits = EVP_PKEY_get_bits(key); bits < kRsaBitsMin) {
    return StrCat("crypto/rsa: ", bits, "-bit keys are insecure");
  }
  BIGNUM* exponent = nullptr;
  const bool supported = EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_RSA_E, &exponent) == 1 &&
                         BN_is_odd(exponent) == 1 && BN_is_one(exponent) == 0 &&
                         BN_num_bits(exponent) <= kRsaExponentBitsMax;
  BN_free(exponent);
  return supported ? "" : "crypto/rsa: unsupported public exponent";
}

std::string SignatureAlgorithmError(X509* certificate) {
  switch (X509_get_signature_nid(certificate)) {
    case NID_sha256WithRSAEncryption:
    case NID_sha384WithRSAEncryption:
    case NID_sha512WithRSAEncryption:
    case NID_ecdsa_with_SHA256:
    case NID_ecdsa_with_SHA384:
    case NID_ecdsa_with_SHA512:
    case NID_ED25519:
      return "";
    case NID_rsassaPss: {
      // Go accepts the same parameters as TLS: one SHA-2 hash throughout, and a salt of its size.
      uint32_t flags = 0;
      X509_get_signature_info(certificate, nullptr, nullptr, nullptr, &flags);
      return (flags & X509_SIG_INFO_TLS) != 0 ? "" : kUnimplemented;
    }
    case NID_md5WithRSAEncryption:
      return InsecureAlgorithm("MD5-RSA");
    case NID_sha1WithRSAEncryption:
      return InsecureAlgorithm("SHA1-RSA");
    case NID_ecdsa_with_SHA1:
      return InsecureAlgorithm("ECDSA-SHA1");
    default:
      return IsMlDsa(X509_get_signature_nid(certificate)) ? "" : kUnimplemented;
  }
}

std::string SignatureError(X509* child, X509* issuer) {
  if (std::string error = SignatureAlgorithmError(child); !error.empty()) return error;
  if (std::string error = KeyError(issuer); !error.empty()) return error;
  EVP_PKEY* const key = X509_get0_pubkey(issuer);
  const int key_kind = KeyKindOf(key);
  int signature_kind = 0;
  X509_get_signature_info(child, nullptr, &signature_kind, nullptr, nullptr);
  if (signature_kind == EVP_PKEY_RSA_PSS) signature_kind = EVP_PKEY_RSA;
  if (signature_kind != key_kind) {
    return StrCat("x509: signature algorithm specifies an ", SignatureKindName(signature_kind),
                  " public key, but have public key of type ", KeyTypeName(key_kind));
  }
  return X509_verify(child, key) == 1 ? "" : std::string(SignatureFailure(key_kind));
}

}  // namespace kvorum::tls
