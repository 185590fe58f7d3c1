#include "net/dial/channels.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <string_view>
#include <utility>

#include "base/go/urls.h"
#include "base/net/hosts_file.h"
#include "base/net/ip_address.h"
#include "base/strings.h"
#include "net/dial/rpc_timeout.h"
#include "net/tls/files/files.h"
#include "net/tls/inspect/flag_errors.h"
#include "net/tls/verify/server_verifier.h"

namespace kvorum::dial {
namespace {

using grpc::experimental::StaticDataCertificateProvider;
using grpc::experimental::TlsCustomVerificationCheckRequest;

// The minimum of Go's gRPC client. Servers close connections that ping more often than every 5 s.
constexpr Duration kKeepaliveTimeMin = std::chrono::seconds(10);
// The bounds of the reconnect backoff.
constexpr int kReconnectMsMin = 100;
constexpr int kReconnectMsMax = 1000;

constexpr std::string_view kDnsScheme = "dns:///";

int Milliseconds(Duration duration) {
  const auto count = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  return static_cast<int>(std::min<int64_t>(count, std::numeric_limits<int>::max()));
}

bool WantsTls(const Options& options) {
  return !options.insecure_transport || options.skip_verification || !options.cert_file.empty() ||
         !options.key_file.empty() || !options.trusted_ca_file.empty() ||
         !options.server_name.empty();
}

// Replaces gRPC's verification of the server's chain, which rejects some that etcd accepts.
class ChainVerifier : public grpc::experimental::ExternalCertificateVerifier {
 public:
  explicit ChainVerifier(std::shared_ptr<const tls::ServerVerifier> verifier)
      : verifier_(std::move(verifier)) {}

  // Returns true, which means that *result is final.
  bool Verify(TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* result) override {
    const std::string target(request->target_name().data(), request->target_name().size());
    const std::string host = SplitHostPort(target).value_or(HostPort{.host = target}).host;
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const Status status =
        verifier_->Verify({chain.data(), chain.size()}, std::string(WithoutZone(host)));
    *result = status.ok()
                  ? grpc::Status::OK
                  : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, std::string(status.message()));
    return true;
  }
  void Cancel(TlsCustomVerificationCheckRequest*) override {}

 private:
  const std::shared_ptr<const tls::ServerVerifier> verifier_;
};

StatusOr<std::shared_ptr<grpc::ChannelCredentials>> TlsCredentials(const Options& options) {
  grpc::experimental::TlsChannelCredentialsOptions settings;
  settings.set_verify_server_certs(false);
  settings.set_check_call_host(false);
  std::string unused_root;
  if (options.skip_verification) {
    settings.set_certificate_verifier(
        std::make_shared<grpc::experimental::NoOpCertificateVerifier>());
  } else {
    ASSIGN_OR_RETURN(auto verifier, tls::ServerVerifier::New(options.trusted_ca_file));
    // Without a root, gRPC loads its default ones, and fails on a host that has none.
    unused_root = verifier->AnyCaPem();
    settings.set_certificate_verifier(ChainVerifier::Create<ChainVerifier>(std::move(verifier)));
  }
  std::vector<grpc::experimental::IdentityKeyCertPair> pairs;
  if (!options.cert_file.empty()) {
    ASSIGN_OR_RETURN(std::string cert, tls::ReadWholeFile(options.cert_file));
    ASSIGN_OR_RETURN(std::string key, tls::ReadWholeFile(options.key_file));
    pairs.push_back({.private_key = std::move(key), .certificate_chain = std::move(cert)});
  }
  if (!unused_root.empty() || !pairs.empty()) {
    settings.set_certificate_provider(
        std::make_shared<StaticDataCertificateProvider>(unused_root, pairs));
  }
  if (!unused_root.empty()) settings.watch_root_certs();
  if (!pairs.empty()) settings.watch_identity_key_cert_pairs();
  return grpc::experimental::TlsCredentials(settings);
}

// Returns gRPC's target for "host:port". The target is a URI, so the "%" of a zone is escaped
// unless it already is. As in Go, an empty host means the local system.
std::string DnsTarget(const std::string& address) {
  return StrCat(kDnsScheme, address.starts_with(':') ? "localhost" : "",
                absl::StrReplaceAll(address, {{"%25", "%25"}, {"%", "%25"}}));
}

// Returns a target with the addresses that /etc/hosts lists for "host:port", or "" if gRPC should
// resolve the name. If the file has only one address family, gRPC asks DNS for the other, and
// does not connect while the name server is down. Go and the C library use only the file.
std::string HostsFileTarget(const std::string& authority) {
  const size_t colon = authority.rfind(':');
  if (colon == std::string::npos) return "";
  std::string ipv4;
  std::string ipv6;
  for (const std::string& ip : AddressesInHostsFile(ReadHostsFile(), authority.substr(0, colon))) {
    if (ip != WithoutZone(ip)) return "";
    const bool is_ipv6 = ip.find(':') != std::string::npos;
    std::string& list = is_ipv6 ? ipv6 : ipv4;
    const char* const scheme = is_ipv6 ? "ipv6:" : "ipv4:";
    StrAppend(&list, list.empty() ? scheme : ",", JoinHostPort(ip, authority.substr(colon + 1)));
  }
  return ipv4.empty() || ipv6.empty() ? ipv4 + ipv6 : "";
}

}  // namespace

Target TargetOf(const std::string& endpoint, const Options& options) {
  const size_t colon = endpoint.find(':');
  const std::string scheme = absl::AsciiStrToLower(endpoint.substr(0, colon));
  if (scheme == "unix" || scheme == "unixs") {
    std::string path = endpoint.substr(colon + 1);
    if (path.starts_with("//")) path.erase(0, 2);
    return {.address = "unix:" + path, .tls = scheme == "unixs" || WantsTls(options)};
  }
  const size_t separator = endpoint.find("://");
  if (separator == std::string::npos) {
    return {.address = DnsTarget(endpoint), .tls = WantsTls(options)};
  }
  std::string authority = endpoint.substr(separator + 3);
  authority = authority.substr(0, authority.find_first_of("/?#"));
  if (const size_t at = authority.rfind('@'); at != std::string::npos) authority.erase(0, at + 1);
  return {.address = DnsTarget(authority),
          .tls = scheme == "https" || (scheme != "http" && WantsTls(options))};
}

bool UsesTls(const Options& options) {
  return std::any_of(options.endpoints.begin(), options.endpoints.end(),
                     [&](const std::string& endpoint) { return TargetOf(endpoint, options).tls; });
}

Status CheckTlsFiles(const Options& options) {
  const Status status =
      tls::CheckClientFiles({.cert_file = options.cert_file,
                             .key_file = options.key_file,
                             .trusted_ca_file = options.trusted_ca_file,
                             .skip_server_verification = options.skip_verification},
                            "discovery-");
  return WithContext(status, "cannot load the TLS files for the discovery service");
}

StatusOr<std::shared_ptr<grpc::Channel>> OpenChannel(const std::string& endpoint,
                                                     const Options& options,
                                                     grpc::ChannelArguments arguments) {
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS,
                   Milliseconds(std::max(options.keepalive_time, kKeepaliveTimeMin)));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, Milliseconds(options.keepalive_timeout));
  // Keep pinging on an idle stream, because the wait for other members can be long.
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectMsMin);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMsMax);
  // Ignore HTTP proxy settings, as peer connections do.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  if (!options.server_name.empty()) arguments.SetSslTargetNameOverride(options.server_name);

  Target target = TargetOf(endpoint, options);
  if (target.address.starts_with(kDnsScheme)) {
    const std::string authority = target.address.substr(kDnsScheme.size());
    if (std::string listed = HostsFileTarget(authority); !listed.empty()) {
      target.address = std::move(listed);
      // The certificate must still be valid for the name.
      if (options.server_name.empty()) arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, authority);
    }
  }
  std::shared_ptr<grpc::ChannelCredentials> credentials = grpc::InsecureChannelCredentials();
  if (target.tls) {
    ASSIGN_OR_RETURN(credentials, TlsCredentials(options));
  }
  return grpc::CreateCustomChannel(target.address, credentials, arguments);
}

StatusOr<std::vector<std::shared_ptr<grpc::Channel>>> OpenChannels(const Options& options) {
  if (UsesTls(options)) RETURN_IF_ERROR(CheckTlsFiles(options));
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (const std::string& endpoint : options.endpoints) {
    ASSIGN_OR_RETURN(auto channel, OpenChannel(endpoint, options));
    channels.push_back(std::move(channel));
  }
  return channels;
}

void PollConnections(Duration time) {
  grpc::CompletionQueue empty;
  void* tag = nullptr;
  bool ok = false;
  empty.AsyncNext(&tag, &ok, GrpcDeadlineAfter(time));
  empty.Shutdown();
  empty.Next(&tag, &ok);
}

}  // namespace kvorum::dial
