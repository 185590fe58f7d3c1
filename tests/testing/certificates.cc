#include "tests/testing/certificates.h"

#include <openssl/bio.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <ctime>
#include <utility>

#include "base/check.h"

namespace kvorum {
namespace {

struct Free {
  void operator()(X509* x) const { X509_free(x); }
  void operator()(EVP_PKEY* x) const { EVP_PKEY_free(x); }
  void operator()(BIO* x) const { BIO_free(x); }
  void operator()(X509_CRL* x) const { X509_CRL_free(x); }
};
using X509Ptr = std::unique_ptr<X509, Free>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Free>;
using BioPtr = std::unique_ptr<BIO, Free>;

std::string Text(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  return std::string(data, static_cast<size_t>(size));
}

std::string CertPem(X509* certificate) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  CHECK(PEM_write_bio_X509(out.get(), certificate) == 1);
  return Text(out.get());
}

std::string KeyPem(EVP_PKEY* key) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  CHECK(PEM_write_bio_PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  return Text(out.get());
}

KeyPtr NewKey(KeyKind kind) {
  switch (kind) {
    case KeyKind::kEcP256:
      return KeyPtr(EVP_EC_gen("P-256"));
    case KeyKind::kRsa2048:
      return KeyPtr(EVP_RSA_gen(2048));
    case KeyKind::kEd25519:
      return KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
    case KeyKind::kMlDsa44:
      return KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "ML-DSA-44"));
    case KeyKind::kMlDsa87:
      return KeyPtr(EVP_PKEY_Q_keygen(nullptr, nullptr, "ML-DSA-87"));
  }
  return nullptr;
}

void AddExtension(X509* certificate, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str());
  CHECK(extension != nullptr) << value;
  CHECK(X509_add_ext(certificate, extension, -1) == 1);
  X509_EXTENSION_free(extension);
}

void AddEntry(X509_NAME* name, const char* field, const std::string& value) {
  if (value.empty()) return;
  CHECK(X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8,
                                   reinterpret_cast<const unsigned char*>(value.data()),
                                   static_cast<int>(value.size()), -1, 0) == 1);
}

void SetSerial(X509* certificate) {
  unsigned char bytes[8];
  CHECK(RAND_bytes(bytes, sizeof(bytes)) == 1);
  bytes[0] = static_cast<unsigned char>(bytes[0] & 0x7f) | 1;
  BIGNUM* const number = BN_bin2bn(bytes, sizeof(bytes), nullptr);
  CHECK(BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate)) != nullptr);
  BN_free(number);
}

std::string SerialHex(X509* certificate) {
  const ASN1_INTEGER* const serial = X509_get0_serialNumber(certificate);
  const unsigned char* const bytes = ASN1_STRING_get0_data(serial);
  std::string hex;
  for (int i = 0; i < ASN1_STRING_length(serial); ++i) {
    constexpr char kDigits[] = "0123456789abcdef";
    hex += kDigits[bytes[i] >> 4];
    hex += kDigits[bytes[i] & 15];
  }
  return hex;
}

// Creates a certificate with everything but the extensions and the signature.
X509Ptr Begin(const CertificateOptions& options, EVP_PKEY* key, X509* issuer) {
  X509Ptr certificate(X509_new());
  X509_set_version(certificate.get(), X509_VERSION_3);
  SetSerial(certificate.get());
  const std::time_t now = std::time(nullptr);
  CHECK(ASN1_TIME_set(X509_getm_notBefore(certificate.get()), now + options.from_s) != nullptr);
  CHECK(ASN1_TIME_set(X509_getm_notAfter(certificate.get()), now + options.to_s) != nullptr);
  X509_NAME* const subject = X509_get_subject_name(certificate.get());
  AddEntry(subject, "O", options.organization);
  AddEntry(subject, "CN", options.common_name);
  X509_set_issuer_name(certificate.get(),
                       issuer == nullptr ? subject : X509_get_subject_name(issuer));
  X509_set_pubkey(certificate.get(), key);
  return certificate;
}

void Sign(X509* certificate, EVP_PKEY* key) {
  const bool digests = EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "EC") == 1;
  CHECK(X509_sign(certificate, key, digests ? EVP_sha256() : nullptr) > 0);
}

std::string AlternativeNames(const CertificateOptions& options) {
  std::string list;
  for (const std::string& name : options.dns_names)
    list += (list.empty() ? "" : ",") + ("DNS:" + name);
  for (const std::string& ip : options.ips) list += (list.empty() ? "" : ",") + ("IP:" + ip);
  return list;
}

std::string ExtendedUsage(const CertificateOptions& options) {
  std::string list = options.for_clients ? "clientAuth" : "";
  if (options.for_servers) list += list.empty() ? "serverAuth" : ",serverAuth";
  return list;
}

}  // namespace

struct CertificateAuthority::Impl {
  X509Ptr certificate;
  KeyPtr key;
  std::string pem;
  // This CA and its issuers, except the root. Appended to leaf certificates.
  std::string chain_pem;
};

CertificateAuthority::CertificateAuthority(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
CertificateAuthority::~CertificateAuthority() = default;
CertificateAuthority::CertificateAuthority(CertificateAuthority&&) noexcept = default;

CertificateAuthority::CertificateAuthority(const std::string& common_name,
                                           const CertificateOptions& options)
    : impl_(std::make_unique<Impl>()) {
  CertificateOptions named = options;
  named.common_name = common_name;
  impl_->key = NewKey(options.key);
  impl_->certificate = Begin(named, impl_->key.get(), nullptr);
  X509* const own = impl_->certificate.get();
  AddExtension(own, own, NID_basic_constraints, "critical,CA:TRUE");
  AddExtension(own, own, NID_key_usage, "critical,keyCertSign,cRLSign");
  AddExtension(own, own, NID_subject_key_identifier, "hash");
  Sign(own, impl_->key.get());
  impl_->pem = CertPem(own);
}

CertificateAuthority CertificateAuthority::Intermediate(
    const std::string& common_name, const std::string& basic_constraints) const {
  auto below = std::make_unique<Impl>();
  below->key = NewKey(KeyKind::kEcP256);
  below->certificate =
      Begin({.common_name = common_name}, below->key.get(), impl_->certificate.get());
  X509* const own = below->certificate.get();
  AddExtension(own, impl_->certificate.get(), NID_basic_constraints,
               "critical," + basic_constraints);
  AddExtension(own, impl_->certificate.get(), NID_key_usage, "critical,keyCertSign,cRLSign");
  AddExtension(own, impl_->certificate.get(), NID_subject_key_identifier, "hash");
  Sign(own, impl_->key.get());
  below->pem = CertPem(own);
  below->chain_pem = below->pem + impl_->chain_pem;
  return CertificateAuthority(std::move(below));
}

CertificatePair CertificateAuthority::Issue(const CertificateOptions& options) const {
  const KeyPtr key = NewKey(options.key);
  X509* const issuer = impl_->certificate.get();
  const X509Ptr leaf = Begin(options, key.get(), issuer);
  AddExtension(leaf.get(), issuer, NID_key_usage, "critical,digitalSignature,keyEncipherment");
  if (options.namesake) {
    X509_set_subject_name(leaf.get(), X509_get_subject_name(issuer));
  } else {
    AddExtension(leaf.get(), issuer, NID_authority_key_identifier, "keyid");
  }
  if (const std::string usage = ExtendedUsage(options); !usage.empty()) {
    AddExtension(leaf.get(), issuer, NID_ext_key_usage, usage);
  }
  if (const std::string names = AlternativeNames(options); !names.empty()) {
    AddExtension(leaf.get(), issuer, NID_subject_alt_name, names);
  }
  Sign(leaf.get(), impl_->key.get());
  return {.cert_pem = CertPem(leaf.get()) + impl_->chain_pem,
          .key_pem = KeyPem(key.get()),
          .serial_hex = SerialHex(leaf.get())};
}

const std::string& CertificateAuthority::cert_pem() const { return impl_->pem; }

std::string CertificateAuthority::RevocationListDer(
    const std::vector<std::string>& serials_hex) const {
  const std::unique_ptr<X509_CRL, Free> list(X509_CRL_new());
  X509_CRL_set_version(list.get(), X509_CRL_VERSION_2);
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(impl_->certificate.get()));
  ASN1_TIME* const now = ASN1_TIME_set(nullptr, std::time(nullptr));
  X509_CRL_set1_lastUpdate(list.get(), now);
  for (const std::string& hex : serials_hex) {
    BIGNUM* number = nullptr;
    CHECK(BN_hex2bn(&number, hex.c_str()) > 0);
    ASN1_INTEGER* const serial = BN_to_ASN1_INTEGER(number, nullptr);
    X509_REVOKED* const entry = X509_REVOKED_new();
    X509_REVOKED_set_serialNumber(entry, serial);
    X509_REVOKED_set_revocationDate(entry, now);
    X509_CRL_add0_revoked(list.get(), entry);
    ASN1_INTEGER_free(serial);
    BN_free(number);
  }
  ASN1_TIME_free(now);
  X509_CRL_sort(list.get());
  CHECK(X509_CRL_sign(list.get(), impl_->key.get(), EVP_sha256()) > 0);
  const BioPtr out(BIO_new(BIO_s_mem()));
  CHECK(i2d_X509_CRL_bio(out.get(), list.get()) == 1);
  return Text(out.get());
}

}  // namespace kvorum
