#include "server/tls/context.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <utility>
#include <vector>

#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "server/tls/ciphers.h"
#include "server/tls/files.h"
#include "server/tls/material.h"

namespace kvorum::server::tls {
namespace {

using Loader = StatusOr<std::shared_ptr<const Material>> (*)(std::shared_ptr<const Options>);

// Formats the list as Go's %q does.
std::string Quoted(const std::vector<std::string>& all) {
  std::string text = "[";
  for (const std::string& one : all) text += (text.size() > 1 ? " " : "") + GoQuote(one);
  return text + "]";
}

std::atomic<bool> keep_deleted_certificates = false;

// Caches the Material for the server or the client role, and reloads it when a file has changed.
class Cache {
 public:
  Cache(std::shared_ptr<const Options> options, std::vector<std::string> files, Loader load)
      : options_(std::move(options)), files_(std::move(files)), load_(load) {}

  StatusOr<std::shared_ptr<const Material>> Get() ABSL_LOCKS_EXCLUDED(mutex_) {
    std::vector<FileStamp> stamps = StampsOf(files_);
    absl::MutexLock lock(&mutex_);
    if (material_ != nullptr && stamps == stamps_) return material_;
    if (material_ != nullptr) last_valid_ = std::exchange(material_, nullptr);
    const bool deleted = stamps.front() == FileStamp();
    if (deleted && last_valid_ != nullptr && keep_deleted_certificates) return last_valid_;
    for (int reads = 1;; ++reads) {
      StatusOr<std::shared_ptr<const Material>> fresh = load_(options_);
      if (IsGood(fresh)) {
        // The stamps predate the read, so a concurrent change causes a reload on the next call.
        stamps_ = std::move(stamps);
        material_ = *fresh;
        return fresh;
      }
      // If the files changed, retry: during a rotation we may have read a new certificate with the
      // old key. Errors are never cached, because some, such as running out of file descriptors, go
      // away without a change to the file.
      std::vector<FileStamp> now = StampsOf(files_);
      if (reads == kReadsMax || now == stamps) return fresh;
      stamps = std::move(now);
    }
  }

 private:
  static constexpr int kReadsMax = 3;

  static bool IsGood(const StatusOr<std::shared_ptr<const Material>>& material) {
    return material.ok() && (*material)->pair_status.ok() && (*material)->revoked_status.ok();
  }

  const std::shared_ptr<const Options> options_;
  const std::vector<std::string> files_;  // The certificate file is first.
  const Loader load_;
  absl::Mutex mutex_;
  std::vector<FileStamp> stamps_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Material> material_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Material> last_valid_ ABSL_GUARDED_BY(mutex_);  // Before `material_`.
};

Status NotPresent(const Options& o) {
  return absl::InvalidArgumentError("KeyFile and CertFile must both be present[key: " + o.key_file +
                                    ", cert: " + o.cert_file + "]");
}

class ContextImpl : public Context {
 public:
  explicit ContextImpl(const std::shared_ptr<const Options>& options)
      : options_(options),
        server_(
            options,
            {options->cert_file, options->key_file, options->trusted_ca_file, options->crl_file},
            LoadServerMaterial),
        client_(options,
                {options->client_cert_file.empty() ? options->cert_file : options->client_cert_file,
                 options->client_cert_file.empty() ? options->key_file : options->client_key_file,
                 options->trusted_ca_file},
                LoadClientMaterial) {}

  const Options& options() const override { return *options_; }
  StatusOr<std::shared_ptr<const Material>> ForServer() override {
    if (options_->empty()) return NotPresent(*options_);
    return server_.Get();
  }
  StatusOr<std::shared_ptr<const Material>> ForClient() override { return client_.Get(); }

  Status LoadAll() {
    if (!options_->empty()) {
      ASSIGN_OR_RETURN(const auto server, server_.Get());
      RETURN_IF_ERROR(server->pair_status);
      RETURN_IF_ERROR(server->revoked_status);
    }
    ASSIGN_OR_RETURN(const auto client, client_.Get());
    return client->pair_status;
  }

 private:
  const std::shared_ptr<const Options> options_;
  Cache server_;
  Cache client_;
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
  auto context = std::make_shared<ContextImpl>(std::make_shared<const Options>(std::move(options)));
  RETURN_IF_ERROR(context->LoadAll());
  WarnOfMissingCiphers(context->options());
  return context;
}

std::string Describe(const Options& options) {
  return "cert = " + options.cert_file + ", key = " + options.key_file +
         ", client-cert=" + options.client_cert_file + ", client-key=" + options.client_key_file +
         ", trusted-ca = " + options.trusted_ca_file +
         ", client-cert-auth = " + (options.client_cert_auth ? "true" : "false") +
         ", crl-file = " + options.crl_file;
}

void KeepDeletedCertificates() { keep_deleted_certificates = true; }

}  // namespace kvorum::server::tls
