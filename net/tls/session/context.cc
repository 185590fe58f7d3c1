#include "net/tls/session/context.h"

#include <utility>
#include <vector>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "net/tls/session/ciphers.h"
#include "net/tls/session/reloader.h"

namespace kvorum::tls {
namespace {

// Formats the list as Go's %q does.
std::string Quoted(const std::vector<std::string>& all) {
  std::string text = "[";
  for (const std::string& one : all) text += (text.size() > 1 ? " " : "") + GoQuote(one);
  return text + "]";
}

Status NotPresent(const Options& o) {
  return absl::InvalidArgumentError("KeyFile and CertFile must both be present[key: " + o.key_file +
                                    ", cert: " + o.cert_file + "]");
}

class ContextImpl : public Context {
 public:
  ContextImpl(std::shared_ptr<const Options> options, std::shared_ptr<Reloader> reloader)
      : options_(std::move(options)), reloader_(std::move(reloader)) {}

  const Options& options() const override { return *options_; }
  StatusOr<std::shared_ptr<const Material>> ForServer() override {
    if (options_->empty()) return NotPresent(*options_);
    return reloader_->Get(/*server=*/true);
  }
  StatusOr<std::shared_ptr<const Material>> ForClient() override {
    return reloader_->Get(/*server=*/false);
  }

 private:
  const std::shared_ptr<const Options> options_;
  const std::shared_ptr<Reloader> reloader_;
};

Status CheckOptions(const Options& o) {
  if (o.cert_file.empty() != o.key_file.empty()) return NotPresent(o);
  if (o.client_cert_file.empty() != o.client_key_file.empty()) {
    return absl::InvalidArgumentError(
        "ClientKeyFile and ClientCertFile must both be present or both absent: key: " +
        o.client_key_file + ", cert: " + o.client_cert_file + "]");
  }
  if (!o.allowed_cns.empty() && !o.allowed_hostnames.empty()) {
    return absl::InvalidArgumentError(
        "AllowedCNs and AllowedHostnames are mutually exclusive (cns=" + Quoted(o.allowed_cns) +
        ", hostnames=" + Quoted(o.allowed_hostnames) + ")");
  }
  return absl::OkStatus();
}

void WarnOfMissingCiphers(const Options& options) {
  std::vector<std::string> missing;
  if (OpenSslCiphers(options.cipher_suites, &missing).ok() && !missing.empty()) {
    LOG_WARN("ignoring TLS cipher suites that OpenSSL was built without",
             {"cipher-suites", missing});
  }
}

}  // namespace

StatusOr<std::shared_ptr<Context>> Context::New(Options options) {
  RETURN_IF_ERROR(CheckOptions(options));
  auto shared = std::make_shared<const Options>(std::move(options));
  ASSIGN_OR_RETURN(std::shared_ptr<Reloader> reloader, Reloader::New(shared));
  WarnOfMissingCiphers(*shared);
  return std::make_shared<ContextImpl>(std::move(shared), std::move(reloader));
}

std::string Describe(const Options& options) {
  return "cert = " + options.cert_file + ", key = " + options.key_file +
         ", client-cert=" + options.client_cert_file + ", client-key=" + options.client_key_file +
         ", trusted-ca = " + options.trusted_ca_file +
         ", client-cert-auth = " + (options.client_cert_auth ? "true" : "false") +
         ", crl-file = " + options.crl_file;
}

}  // namespace kvorum::tls
