#pragma once
// Generates a CA, certificates and CRLs at test run time.
//
//   const CertificateAuthority ca("etcd-ca");
//   const CertificatePair server = ca.Issue({.common_name = "m0", .ips = {"127.0.0.1"}});
//   const std::string cert_file = Write(dir, "server.pem", server.cert_pem);

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace kvorum {

// ML-DSA requires OpenSSL 3.5.
enum class KeyKind { kEcP256, kRsa2048, kEd25519, kMlDsa44, kMlDsa87 };

struct CertificatePair {
  std::string cert_pem;
  std::string key_pem;
  std::string serial_hex;  // without leading zeros
};

struct CertificateOptions {
  std::string common_name;
  std::string organization;
  std::vector<std::string> dns_names;
  std::vector<std::string> ips;
  bool for_clients = true;  // Extended key usage. The extension is omitted if both flags are false.
  bool for_servers = true;
  // Uses the CA's subject instead of the names above and omits the authority key identifier, as
  // Go's x509.CreateCertificate does when the CA and the leaf share a template.
  bool namesake = false;
  KeyKind key = KeyKind::kEcP256;
  // Validity, in seconds from now.
  int64_t from_s = -3600;
  int64_t to_s = 24 * 3600;
};

class CertificateAuthority {
 public:
  explicit CertificateAuthority(const std::string& common_name,
                                const CertificateOptions& options = {});
  ~CertificateAuthority();
  CertificateAuthority(CertificateAuthority&&) noexcept;

  // Returns an intermediate CA. The cert_pem of each leaf that it issues includes the chain.
  CertificateAuthority Intermediate(const std::string& common_name,
                                    const std::string& basic_constraints = "CA:TRUE") const;
  // Returns an issuer whose own certificate is not a CA certificate.
  CertificateAuthority Leaf(const std::string& common_name) const {
    return Intermediate(common_name, "CA:FALSE");
  }

  CertificatePair Issue(const CertificateOptions& options) const;

  const std::string& cert_pem() const;
  // Returns a DER-encoded CRL that revokes these serial numbers.
  std::string RevocationListDer(const std::vector<std::string>& serials_hex) const;

 private:
  struct Impl;
  explicit CertificateAuthority(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum
