#include "net/tls/inspect/differences.h"

#include <absl/algorithm/container.h>
#include <openssl/err.h>

#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "net/tls/files/key_kind.h"
#include "net/tls/files/pem.h"
#include "net/tls/x509/certificate.h"
#include "net/tls/x509/chain.h"
#include "net/tls/x509/names.h"
#include "net/tls/x509/signature.h"

namespace kvorum::tls {
namespace {

// Returns the reason why Go rejects the certificate in any chain, or "" if there is none.
std::string WhyGoRejects(X509* x509, bool in_ca_bundle) {
  const StatusOr<Certificate> certificate = Inspect(x509);
  if (!certificate.ok()) return std::string(certificate.status().message());
  if (certificate->has_unhandled_critical_extension) return "x509: unhandled critical extension";
  if (std::string error = KeyError(x509); !error.empty()) return error;
  if (!in_ca_bundle) return certificate->policy.self_issued ? "" : SignatureAlgorithmError(x509);
  const bool meant_to_sign = X509_check_ca(x509) != 0;
  if (certificate->may_sign || !meant_to_sign) return "";
  return "x509: the CA certificate has no basic constraints";
}

// Returns true if the key of one of `cas` has signed a certificate of `chain`, whatever the names.
bool IsSignedByAny(const std::vector<X509Ptr>& chain, const std::vector<X509Ptr>& cas) {
  return absl::c_any_of(chain, [&cas](const X509Ptr& certificate) {
    return absl::c_any_of(cas, [&certificate](const X509Ptr& ca) {
      EVP_PKEY* const key = X509_get0_pubkey(ca.get());
      return key != nullptr && X509_verify(certificate.get(), key) == 1;
    });
  });
}

class DifferenceFinder {
 public:
  DifferenceFinder(const Options& options, std::string_view prefix)
      : options_(options), prefix_(prefix) {}

  std::vector<std::string> Run() && {
    cas_ = LoadAndCheck("trusted-ca-file", options_.trusted_ca_file, /*in_ca_bundle=*/true);
    std::vector<Usage> usages = {Usage::kServerAuth};
    const bool dials_with_it = is_peer_port() && options_.client_cert_file.empty();
    if (dials_with_it) usages.push_back(Usage::kClientAuth);
    CheckOwnChain("cert-file", options_.cert_file, usages);
    CheckOwnChain("client-cert-file", options_.client_cert_file, {Usage::kClientAuth});
    ERR_clear_error();
    return std::move(findings_);
  }

 private:
  bool is_peer_port() const { return !prefix_.empty(); }

  void Add(std::string_view flag, const std::string& text) {
    std::string finding = StrCat("--", prefix_, flag, ": ", text);
    if (!absl::c_linear_search(findings_, finding)) findings_.push_back(std::move(finding));
  }

  std::vector<X509Ptr> LoadAndCheck(std::string_view flag, const std::string& path,
                                    bool in_ca_bundle) {
    if (path.empty()) return {};
    std::vector<X509Ptr> all = LoadCertificates(path).value_or(std::vector<X509Ptr>());
    for (const X509Ptr& certificate : all) {
      // A root at the end of the member's own chain is the CA that its clients trust.
      const bool is_root =
          certificate != all.front() && X509_self_signed(certificate.get(), 0) == 1;
      const std::string why = WhyGoRejects(certificate.get(), in_ca_bundle || is_root);
      if (why.empty()) continue;
      Add(flag, StrCat("kvorum, etcd and Go clients reject the certificate ",
                       GoQuote(CommonName(certificate.get())), ": ", why));
    }
    return all;
  }

  void CheckOwnChain(std::string_view flag, const std::string& path,
                     const std::vector<Usage>& usages) {
    const std::vector<X509Ptr> own = LoadAndCheck(flag, path, /*in_ca_bundle=*/false);
    if (own.empty()) return;
    const EVP_PKEY* const key = X509_get0_pubkey(own.front().get());
    if (key != nullptr && EVP_PKEY_get_base_id(key) == EVP_PKEY_EC &&
        EVP_PKEY_get_bits(key) == 224) {
      Add(flag, "kvorum does not support a P-224 key in a handshake");
    }
    if (IsMlDsa(KeyKindOf(key))) {
      Add(flag, "etcd and Go clients accept an ML-DSA key only if they were built with Go 1.27");
    }
    const bool lacks_signing =
        key != nullptr && EVP_PKEY_get_base_id(key) != EVP_PKEY_RSA &&
        (X509_get_key_usage(own.front().get()) & X509v3_KU_DIGITAL_SIGNATURE) == 0;
    if (lacks_signing && !is_peer_port() && options_.max_version == Version::kTls12) {
      Add(flag, "in TLS 1.2, kvorumctl and curl require the key usage digitalSignature");
    }
    const PeerIdentity leaf = IdentityOf(own.front().get());
    if (usages.front() == Usage::kServerAuth && leaf.dns_names.empty() &&
        leaf.ip_addresses.empty()) {
      Add(flag, StrCat("the certificate ", GoQuote(leaf.common_name),
                       " is valid for no host, because it has no DNS or IP SAN"));
    }
    if (cas_.empty()) return;
    // The client port's own certificate often comes from another CA than its clients' do.
    const bool is_issued_elsewhere = !is_peer_port() && !IsSignedByAny(own, cas_);
    const StorePtr trusted = NewStore(cas_);
    for (const Usage usage : usages) {
      const ChainResult result = VerifyChain(ChainContext(trusted.get(), own).get(), usage, "");
      if (result.verdict == Verdict::kTrusted) continue;
      if (is_issued_elsewhere && result.verdict != Verdict::kRefused) continue;
      Add(flag, StrCat("--", prefix_, "trusted-ca-file rejects the certificate ",
                       GoQuote(leaf.common_name), ": ", result.error));
    }
  }

  const Options& options_;
  const std::string_view prefix_;
  std::vector<X509Ptr> cas_;
  std::vector<std::string> findings_;
};

}  // namespace

std::vector<std::string> FindDifferences(const Options& options, std::string_view prefix) {
  return DifferenceFinder(options, prefix).Run();
}

std::vector<std::string> FindRevokedFiles(const Options& options) {
  if (options.crl_file.empty()) return {};
  const auto serials = LoadRevokedSerials(options.crl_file);
  if (!serials.ok()) return {};
  const auto is_revoked = [&serials](const X509Ptr& certificate) {
    return serials->contains(SerialBytes(X509_get0_serialNumber(certificate.get())));
  };
  std::vector<std::string> revoked;
  for (const std::string& path : {options.cert_file, options.client_cert_file}) {
    const auto chain = LoadCertificates(path);
    if (chain.ok() && absl::c_any_of(*chain, is_revoked)) revoked.push_back(path);
  }
  return revoked;
}

}  // namespace kvorum::tls
