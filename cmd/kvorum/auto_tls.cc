#include "cmd/kvorum/auto_tls.h"

#include <string>
#include <utility>
#include <vector>

#include "base/go/urls.h"
#include "base/log/log.h"
#include "net/tls/session/self_signed.h"

namespace kvorum {
namespace {

std::vector<std::string> HostsOf(const std::vector<std::string>& urls) {
  std::vector<std::string> hosts;
  for (const std::string& text : urls) {
    const StatusOr<Url> url = ParseUrl(text);
    if (url.ok()) hosts.push_back(url->host);
  }
  return hosts;
}

void UsePlaintext(std::vector<std::string>* urls) {
  for (std::string& url : *urls) {
    if (url.starts_with("https:") || url.starts_with("unixs:")) url.erase(url.find(':') - 1, 1);
  }
}

// `port` is "client" or "peer", and is also the name of the certificate directory.
StatusOr<tls::Options> SelfSigned(const tls::Options& given, const server::Config& config,
                                  const std::string& port, const std::vector<std::string>& urls,
                                  tls::IfMissing if_missing) {
  tls::Options options;
  options.cipher_suites = given.cipher_suites;
  options.min_version = given.min_version;
  options.max_version = given.max_version;
  options.alpn = given.alpn;
  StatusOr<tls::Options> made =
      tls::WithSelfSigned(std::move(options), config.data_dir + "/fixtures/" + port, HostsOf(urls),
                          config.self_signed_cert_validity_years, if_missing);
  if (made.ok()) return made;
  return WithContext(made.status(), "failed to get " + port + " self-signed certs");
}

}  // namespace

Status PrepareClientTls(server::Config* config, tls::IfMissing if_missing) {
  if (!config->client_auto_tls) return absl::OkStatus();
  if (!config->client_tls.empty()) {
    LOG_WARN("ignoring client auto TLS since certs given");
    config->client_auto_tls = false;
    return absl::OkStatus();
  }
  std::vector<std::string> urls = config->listen_client_urls;
  urls.insert(urls.end(), config->listen_client_http_urls.begin(),
              config->listen_client_http_urls.end());
  ASSIGN_OR_RETURN(config->client_tls,
                   SelfSigned(config->client_tls, *config, "client", urls, if_missing));
  if (config->client_tls.empty()) {
    UsePlaintext(&config->listen_client_urls);
    UsePlaintext(&config->listen_client_http_urls);
    UsePlaintext(&config->listen_metrics_urls);
  }
  return absl::OkStatus();
}

Status PreparePeerTls(server::Config* config, tls::IfMissing if_missing) {
  if (!config->peer_auto_tls) return absl::OkStatus();
  if (!config->peer_tls.empty()) {
    LOG_WARN("ignoring peer auto TLS since certs given");
    config->peer_auto_tls = false;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(config->peer_tls, SelfSigned(config->peer_tls, *config, "peer",
                                                config->listen_peer_urls, if_missing));
  if (config->peer_tls.empty()) UsePlaintext(&config->listen_peer_urls);
  // The peers' certificates are self-signed too, so they cannot be verified.
  config->peer_tls.skip_server_verification = true;
  config->peer_tls.verify_client_san = true;
  return absl::OkStatus();
}

}  // namespace kvorum
