#include "net/tls/session/self_signed.h"

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include <filesystem>
#include <memory>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/log/log.h"
#include "net/tls/go_errors.h"
#include "net/tls/openssl_ptr.h"
#include "net/tls/session/context.h"
#include "net/tls/x509/names.h"

namespace kvorum::tls {
namespace {

constexpr int64_t kYearSeconds = int64_t{365} * 24 * 3600;
// Times are 64-bit nanosecond counts, which overflow in the year 2262.
constexpr unsigned kYearsMax = 200;
constexpr size_t kSerialBytes = 16;
constexpr mode_t kCertPermissions = 0644;
constexpr mode_t kKeyPermissions = 0600;

using ExtensionPtr = std::unique_ptr<X509_EXTENSION, OpenSslFree<X509_EXTENSION_free>>;
using NamesPtr = std::unique_ptr<GENERAL_NAMES, OpenSslFree<GENERAL_NAMES_free>>;
using NumberPtr = std::unique_ptr<BIGNUM, OpenSslFree<BN_free>>;

Status Failure() {
  return absl::InternalError("cannot generate x509 certificate: " + TakeOpenSslError());
}

// Strips the port, if any: "10.0.0.1:2380" becomes "10.0.0.1", and "[::1]:2380" becomes "::1".
std::string WithoutPort(const std::string& host) {
  std::string ip;
  if (ParseIp(host, &ip)) return ip;
  const size_t colon = host.rfind(':');
  const std::string name = host.substr(0, colon);
  return ParseIp(name, &ip) ? ip : name;
}

bool AddName(GENERAL_NAMES* names, const std::string& host) {
  std::string ip;
  const bool is_ip = ParseIp(host, &ip);
  GENERAL_NAME* const name =
      a2i_GENERAL_NAME(nullptr, nullptr, nullptr, is_ip ? GEN_IPADD : GEN_DNS, host.c_str(), 0);
  return name != nullptr && sk_GENERAL_NAME_push(names, name) > 0;
}

bool AddAlternativeNames(X509* certificate, const std::vector<std::string>& hosts) {
  const NamesPtr names(sk_GENERAL_NAME_new_null());
  for (const std::string& host : hosts) {
    if (!AddName(names.get(), WithoutPort(host))) return false;
  }
  return hosts.empty() ||
         X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, 0) == 1;
}

bool AddExtension(X509* certificate, int nid, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, certificate, certificate, nullptr, nullptr, 0);
  const ExtensionPtr extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool AddExtensions(X509* certificate, const std::vector<std::string>& hosts) {
  return AddExtension(certificate, NID_key_usage,
                      "critical,digitalSignature,keyEncipherment,cRLSign") &&
         AddExtension(certificate, NID_ext_key_usage, "serverAuth") &&
         AddExtension(certificate, NID_basic_constraints, "critical,CA:TRUE") &&
         AddExtension(certificate, NID_subject_key_identifier, "hash") &&
         AddAlternativeNames(certificate, hosts);
}

bool SetSerial(X509* certificate) {
  unsigned char bytes[kSerialBytes];
  if (RAND_bytes(bytes, sizeof(bytes)) != 1) return false;
  const NumberPtr number(BN_bin2bn(bytes, sizeof(bytes), nullptr));
  return number && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)) != nullptr;
}

bool SetSubject(X509* certificate) {
  X509_NAME* const subject = X509_get_subject_name(certificate);
  const auto* const name = reinterpret_cast<const unsigned char*>("etcd");
  return X509_NAME_add_entry_by_txt(subject, "O", MBSTRING_ASC, name, -1, -1, 0) == 1 &&
         X509_set_issuer_name(certificate, subject) == 1;
}

struct Pem {
  std::string cert;
  std::string key;
};

std::string Text(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  return std::string(data, static_cast<size_t>(size));
}

StatusOr<Pem> Generate(const std::vector<std::string>& hosts, std::time_t from, std::time_t to) {
  const KeyPtr key(EVP_EC_gen("P-521"));
  const X509Ptr certificate(X509_new());
  if (!key || !certificate || X509_set_version(certificate.get(), X509_VERSION_3) != 1 ||
      !SetSerial(certificate.get()) || !SetSubject(certificate.get()) ||
      ASN1_TIME_set(X509_getm_notBefore(certificate.get()), from) == nullptr ||
      ASN1_TIME_set(X509_getm_notAfter(certificate.get()), to) == nullptr ||
      X509_set_pubkey(certificate.get(), key.get()) != 1 ||
      !AddExtensions(certificate.get(), hosts) ||
      X509_sign(certificate.get(), key.get(), EVP_sha512()) <= 0) {
    return Failure();
  }
  const BioPtr cert_pem(BIO_new(BIO_s_mem()));
  const BioPtr key_pem(BIO_new(BIO_s_secmem()));
  // The traditional format gives an "EC PRIVATE KEY" block, as etcd writes it.
  if (PEM_write_bio_X509(cert_pem.get(), certificate.get()) != 1 ||
      PEM_write_bio_PrivateKey_traditional(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr,
                                           nullptr) != 1) {
    return Failure();
  }
  return Pem{.cert = Text(cert_pem.get()), .key = Text(key_pem.get())};
}

Status WriteAtomically(const std::string& path, const std::string& bytes, mode_t permissions) {
  const std::string temporary = path + ".tmp";
  if (PosixEnv().Exists(temporary)) RETURN_IF_ERROR(PosixEnv().RemoveFile(temporary));
  RETURN_IF_ERROR(PosixEnv().WriteFile(temporary, bytes, permissions));
  return PosixEnv().Rename(temporary, path);
}

Status MakePair(const std::string& cert_path, const std::string& key_path,
                const std::vector<std::string>& hosts, unsigned years) {
  const WallTime now = SystemClock().WallNow();
  const WallTime end = now + std::chrono::seconds(kYearSeconds * years);
  LOG_WARN("automatically generate certificates", {"certificate-validity-bound-not-after", end});
  ASSIGN_OR_RETURN(const Pem pem, Generate(hosts, std::chrono::system_clock::to_time_t(now),
                                           std::chrono::system_clock::to_time_t(end)));
  RETURN_IF_ERROR(WriteAtomically(cert_path, pem.cert, kCertPermissions));
  LOG_INFO("created cert file", {"path", cert_path});
  RETURN_IF_ERROR(WriteAtomically(key_path, pem.key, kKeyPermissions));
  LOG_INFO("created key file", {"path", key_path});
  return absl::OkStatus();
}

void DropDemands(Options* options) {
  if (!options->trusted_ca_file.empty() || !options->crl_file.empty() ||
      options->client_cert_auth || !options->allowed_cns.empty() ||
      !options->allowed_hostnames.empty()) {
    LOG_WARN("auto TLS uses self-signed certificates, so remote certificates are not verified",
             {"ignored-settings", Describe(*options)});
  }
  options->trusted_ca_file.clear();
  options->crl_file.clear();
  options->client_cert_auth = false;
  options->allowed_cns.clear();
  options->allowed_hostnames.clear();
}

Status Refuse(const std::string& text) {
  const Status status = absl::InvalidArgumentError(text);
  LOG_WARN("cannot generate cert", {"error", status.message()});
  return status;
}

}  // namespace

StatusOr<Options> WithSelfSigned(Options options, const std::string& dir,
                                 const std::vector<std::string>& hosts, unsigned years,
                                 IfMissing if_missing) {
  if (years == 0) {
    return Refuse("selfSignedCertValidity is invalid,it should be greater than 0");
  }
  if (years > kYearsMax) {
    return Refuse("selfSignedCertValidity is invalid, it should not be greater than " +
                  std::to_string(kYearsMax));
  }
  if (if_missing == IfMissing::kGenerate) RETURN_IF_ERROR(PosixEnv().CreateDirs(dir));
  std::error_code ignored;
  const std::string base = std::filesystem::absolute(dir, ignored).lexically_normal().string();
  const std::string cert_path = JoinPath(base, "cert.pem");
  const std::string key_path = JoinPath(base, "key.pem");
  ASSIGN_OR_RETURN(const bool has_cert, PosixEnv().CheckExists(cert_path));
  ASSIGN_OR_RETURN(const bool has_key, PosixEnv().CheckExists(key_path));
  if (!has_cert || !has_key) {
    if (if_missing == IfMissing::kSkip) return options;
    RETURN_IF_ERROR(MakePair(cert_path, key_path, hosts, years));
  }
  DropDemands(&options);
  options.cert_file = options.client_cert_file = cert_path;
  options.key_file = options.client_key_file = key_path;
  options.skip_server_verification = true;
  return options;
}

}  // namespace kvorum::tls
