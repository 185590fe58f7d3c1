#include "net/tls/verify/server_verifier.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <cstdlib>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "net/tls/files/pem.h"
#include "net/tls/files/system_cas.h"
#include "net/tls/x509/chain.h"

namespace kvorum::tls {
namespace {

// Adds the CAs that are configured for all gRPC clients. Like gRPC, ignores an unreadable file.
void AddGrpcCas(X509_STORE* store) {
  const char* const file = std::getenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH");
  if (file != nullptr) X509_STORE_load_file(store, file);
  ERR_clear_error();
}

class ServerVerifierImpl : public ServerVerifier {
 public:
  explicit ServerVerifierImpl(StorePtr trusted) : trusted_(std::move(trusted)) {}

  Status Verify(std::string_view chain_pem, const std::string& host) const override {
    // An empty host would disable the check.
    if (host.empty()) return absl::UnauthenticatedError("the server has no host name");
    ASSIGN_OR_RETURN(const std::vector<X509Ptr> presented, ParseCertificates(chain_pem));
    const ChainContext chain(trusted_.get(), presented);
    const ChainResult result = VerifyChain(chain.get(), Usage::kServerAuth, host);
    if (result.verdict == Verdict::kTrusted) return absl::OkStatus();
    const bool name_matches = HostError(presented.front().get(), host).empty();
    return absl::UnauthenticatedError(StrCat(
        name_matches ? "certificate verify" : "hostname verification", " failed: ", result.error));
  }

  std::string AnyCaPem() const override {
    STACK_OF(X509)* const all = X509_STORE_get1_all_certs(trusted_.get());
    const BioPtr bio(BIO_new(BIO_s_mem()));
    std::string pem;
    if (bio && sk_X509_num(all) > 0 && PEM_write_bio_X509(bio.get(), sk_X509_value(all, 0)) == 1) {
      pem.resize(BIO_ctrl_pending(bio.get()));
      BIO_read(bio.get(), pem.data(), static_cast<int>(pem.size()));
    }
    sk_X509_pop_free(all, X509_free);
    return pem;
  }

 private:
  const StorePtr trusted_;
};

}  // namespace

StatusOr<std::shared_ptr<const ServerVerifier>> ServerVerifier::New(const std::string& ca_file) {
  std::vector<X509Ptr> cas;
  if (!ca_file.empty()) {
    ASSIGN_OR_RETURN(cas, LoadCaBundle(ca_file));
  }
  StorePtr trusted = NewStore(cas);
  if (ca_file.empty()) {
    AddSystemCas(trusted.get());
    AddGrpcCas(trusted.get());
  }
  return std::make_shared<const ServerVerifierImpl>(std::move(trusted));
}

}  // namespace kvorum::tls
