#include "cmd/kvorum/flags/tls_config.h"

#include <algorithm>
#include <limits>

#include "base/go/go_quote.h"

namespace kvorum::flags {
namespace {

// Reads the TLS flags of one kind of port. `prefix` is "peer-" for the peer port.
tls::Options PortTls(const FlagValues& values, const std::string& prefix) {
  tls::Options options;
  options.cert_file = values.Text(prefix + "cert-file");
  options.key_file = values.Text(prefix + "key-file");
  options.client_cert_file = values.Text(prefix + "client-cert-file");
  options.client_key_file = values.Text(prefix + "client-key-file");
  options.trusted_ca_file = values.Text(prefix + "trusted-ca-file");
  options.client_cert_auth = values.Bool(prefix + "client-cert-auth");
  options.cipher_suites = values.List("cipher-suites");
  options.min_version = TlsVersion(values.Text("tls-min-version"))->value_or(tls::Version::kTls12);
  options.max_version = TlsVersion(values.Text("tls-max-version"))->value_or(tls::Version::kTls13);
  return options;
}

}  // namespace

StatusOr<std::optional<tls::Version>> TlsVersion(const std::string& text) {
  if (text.empty()) return std::optional<tls::Version>();
  if (text == "TLS1.2") return std::optional(tls::Version::kTls12);
  if (text == "TLS1.3") return std::optional(tls::Version::kTls13);
  return absl::InvalidArgumentError("unexpected TLS version " + GoQuote(text) +
                                    " (must be one of: TLS1.2, TLS1.3)");
}

void SetTls(const FlagValues& values, server::Config* config) {
  config->client_tls = PortTls(values, "");
  config->client_tls.crl_file = values.Text("client-crl-file");
  config->client_tls.allowed_cns = values.List(kClientCertAllowedCn);
  config->client_tls.allowed_hostnames = values.List("client-cert-allowed-hostname");
  config->client_tls.alpn = {"h2"};
  config->peer_tls = PortTls(values, "peer-");
  config->peer_tls.crl_file = values.Text("peer-crl-file");
  config->peer_tls.allowed_cns = values.List("peer-cert-allowed-cn");
  config->peer_tls.allowed_hostnames = values.List("peer-cert-allowed-hostname");
  config->peer_tls.verify_client_san = !values.Bool("peer-skip-client-san-verification");
  config->client_auto_tls = values.Bool("auto-tls");
  config->peer_auto_tls = values.Bool("peer-auto-tls");
  config->self_signed_cert_validity_years = static_cast<uint32_t>(std::min<uint64_t>(
      values.Uint("self-signed-cert-validity"), std::numeric_limits<uint32_t>::max()));
}

}  // namespace kvorum::flags
