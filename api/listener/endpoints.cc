#include "api/listener/endpoints.h"

#include <algorithm>
#include <utility>

#include "base/go/urls.h"
#include "base/log/log.h"
#include "net/tls/session/ciphers.h"

namespace kvorum::api {

namespace {

std::string Unsecured(const std::string& url) {
  if (!IsSecure(url)) return url;
  std::string plain = url;
  return plain.erase(plain.find(':') - 1, 1);
}

// Returns true if two URLs without TLS differ at most in parts that a listener ignores.
bool SameListenAddress(const std::string& a, const std::string& b) {
  const StatusOr<Url> one = ParseUrl(a);
  const StatusOr<Url> other = ParseUrl(b);
  if (!one.ok() || !other.ok() || one->scheme != other->scheme) return false;
  return one->is_unix() ? one->socket_path() == other->socket_path() : one->host == other->host;
}

void WarnOfIgnoredTls(const std::string& url, const tls::Options& options) {
  if (IsSecure(url)) return;
  if (!options.empty()) {
    LOG_WARN(
        "scheme is http or unix while key and cert files are present; ignoring key and cert files",
        {"client-url", url});
  }
  if (options.client_cert_auth) {
    LOG_WARN(
        "scheme is http or unix while --client-cert-auth is enabled; ignoring client cert auth for "
        "this URL",
        {"client-url", url});
  }
}

Status CheckUrls(const std::vector<std::string>& urls, const tls::Options& options) {
  for (const std::string& url : urls) {
    WarnOfIgnoredTls(url, options);
    if (!IsSecure(url) || !options.empty()) continue;
    return absl::InvalidArgumentError(
        "TLS key/cert (--cert-file, --key-file) must be provided for client url " + url +
        " with HTTPS scheme");
  }
  return absl::OkStatus();
}

// Adds `url` to `endpoints`. A new endpoint is initialized from `model`.
Status Add(const std::string& url, const Endpoint& model, std::vector<Endpoint>* endpoints) {
  const std::string plain = Unsecured(url);
  auto it = std::find_if(endpoints->begin(), endpoints->end(),
                         [&](const Endpoint& one) { return SameListenAddress(one.url, plain); });
  if (it == endpoints->end()) {
    it = endpoints->insert(it, model);
    it->url = plain;
  }
  if (it->grpc != model.grpc) {
    return absl::InvalidArgumentError(
        "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url " +
        url);
  }
  (IsSecure(url) ? it->secure : it->plain) = true;
  return absl::OkStatus();
}

}  // namespace

bool IsSecure(const std::string& url) {
  return url.starts_with("https:") || url.starts_with("unixs:");
}

StatusOr<std::vector<Endpoint>> ClientEndpoints(const FrontEndOptions& options) {
  RETURN_IF_ERROR(CheckUrls(options.client_urls, options.tls));
  RETURN_IF_ERROR(CheckUrls(options.client_http_urls, options.tls));
  std::vector<Endpoint> endpoints;
  Endpoint model;
  model.http = options.client_http_urls.empty();
  for (const std::string& url : options.client_urls) RETURN_IF_ERROR(Add(url, model, &endpoints));
  model.grpc = false;
  model.http = true;
  for (const std::string& url : options.client_http_urls) {
    RETURN_IF_ERROR(Add(url, model, &endpoints));
  }
  return endpoints;
}

StatusOr<std::shared_ptr<tls::Context>> MetricsTls(const tls::Options& clients) {
  if (clients.empty()) {
    return absl::InvalidArgumentError(
        "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
  }
  tls::Options options = clients;
  options.verify_client_san = true;
  return tls::Context::New(std::move(options));
}

Status CheckCipherSuites(const tls::Options& clients) {
  std::vector<std::string> unsupported;
  return tls::OpenSslCiphers(clients.cipher_suites, &unsupported).status();
}

void LogServing(const std::vector<Endpoint>& endpoints, const std::vector<std::string>& addresses) {
  for (size_t i = 0; i < endpoints.size(); ++i) {
    const Endpoint& endpoint = endpoints[i];
    const char* const traffic = !endpoint.grpc ? "http" : endpoint.http ? "grpc+http" : "grpc";
    if (endpoint.plain) {
      LOG_INFO("serving client traffic insecurely; this is strongly discouraged!",
               {"traffic", traffic}, {"address", addresses[i]});
    }
    if (endpoint.secure) {
      LOG_INFO("serving client traffic securely", {"traffic", traffic}, {"address", addresses[i]});
    }
  }
}

}  // namespace kvorum::api
