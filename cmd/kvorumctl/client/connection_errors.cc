#include "cmd/kvorumctl/client/connection_errors.h"

#include <absl/strings/ascii.h>

#include <algorithm>

namespace kvorum::ctl {
namespace {

// The errors of connect(2) for an address at which no server is running.
constexpr std::string_view kAbsentServerErrors[] = {"connection refused", "no route to host",
                                                    "network is unreachable",
                                                    "no such file or directory"};
constexpr char kUnresolvedHost[] = "the host name does not resolve";

}  // namespace

std::string ExplainConnectionError(std::string_view message, bool tls) {
  const std::string lower = absl::AsciiStrToLower(std::string(message));
  const auto has = [&lower](std::string_view part) {
    return lower.find(part) != std::string::npos;
  };
  for (const std::string_view plain : kAbsentServerErrors) {
    if (has(plain)) return std::string(plain);
  }
  if (has("permission denied")) return "permission denied";
  if (has("dns resolution failed")) return kUnresolvedHost;
  if (has("hostname verification") || has("is not in peer certificate")) {
    return "the server's certificate is not valid for this host name";
  }
  if (has("certificate verify failed")) {
    return "the server's certificate has expired, is not signed by --cacert, or breaks a rule in "
           "docs/tls.md#certificates-from-your-own-ca";
  }
  if (has("missing selected alpn")) {
    return "the server does not serve gRPC; this may be a peer port, or a member with --auto-join "
           "that is waiting and logs the reason";
  }
  if (has("socket closed") || has("connection reset") || has("broken pipe") || has("read failed") ||
      has("write failed") || has("handshake failed") || has("settings frame") || has("http1.x")) {
    return tls ? "the server closed the connection; it may not use TLS, or may require a valid "
                 "--cert and --key"
               : "the server closed the connection; it may require TLS, or may be a peer port or "
                 "a member with --auto-join that is waiting";
  }
  constexpr std::string_view kLastError = "last error: ";
  const size_t last = message.find(kLastError);
  return std::string(last == std::string_view::npos ? message
                                                    : message.substr(last + kLastError.size()));
}

bool IsNoResponse(std::string_view cause) {
  return std::ranges::count(kAbsentServerErrors, cause) > 0 || cause == kUnresolvedHost ||
         cause.starts_with("no response within ");
}

}  // namespace kvorum::ctl
