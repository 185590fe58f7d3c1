#include "cmd/kvorum/certificate_files.h"

#include <string>
#include <utility>

#include "base/go/urls.h"
#include "net/dial/channels.h"

namespace kvorum {
namespace {

bool ServesClientsWithTls(const server::Config& config) {
  for (const auto* urls :
       {&config.listen_client_urls, &config.listen_client_http_urls, &config.listen_metrics_urls}) {
    for (const std::string& text : *urls) {
      const StatusOr<Url> url = ParseUrl(text);
      if (url.ok() && url->is_secure()) return true;
    }
  }
  return false;
}

void AddIfSet(tls::CertificateFile file, std::vector<tls::CertificateFile>* files) {
  if (!file.path.empty()) files->push_back(std::move(file));
}

// `prefix` is the prefix of the flag names, "" or "peer-".
void AddPortFiles(const tls::Options& options, const std::string& prefix, bool auto_tls,
                  std::vector<tls::CertificateFile>* files) {
  if (auto_tls) return AddIfSet({prefix + "auto-tls", options.cert_file}, files);
  AddIfSet({prefix + "cert-file", options.cert_file}, files);
  AddIfSet({prefix + "client-cert-file", options.client_cert_file}, files);
  AddIfSet({prefix + "trusted-ca-file", options.trusted_ca_file, /*is_ca_bundle=*/true}, files);
}

}  // namespace

std::vector<tls::CertificateFile> PortCertificateFiles(const server::Config& config) {
  std::vector<tls::CertificateFile> files;
  if (ServesClientsWithTls(config)) {
    AddPortFiles(config.client_tls, "", config.client_auto_tls, &files);
  }
  AddPortFiles(config.peer_tls, "peer-", config.peer_auto_tls, &files);
  return files;
}

std::vector<tls::CertificateFile> DiscoveryCertificateFiles(
    const server::discovery::Options& options) {
  const dial::Options& service = options.service;
  std::vector<tls::CertificateFile> files;
  if (!dial::UsesTls(service)) return files;
  AddIfSet({"discovery-cert", service.cert_file}, &files);
  if (!service.skip_verification) {
    AddIfSet({"discovery-cacert", service.trusted_ca_file, /*is_ca_bundle=*/true}, &files);
  }
  return files;
}

}  // namespace kvorum
