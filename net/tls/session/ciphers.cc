#include "net/tls/session/ciphers.h"

#include <algorithm>
#include <array>

#include "base/go/go_quote.h"

namespace kvorum::tls {
namespace {

struct Suite {
  std::string_view go_name;
  std::string_view openssl_name;  // Empty if this OpenSSL build lacks the suite.
  bool by_default;
};

constexpr bool kDefault = true;
constexpr bool kOnDemand = false;

// In Go's order of preference.
constexpr auto kSuites = std::to_array<Suite>({
    {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256", kDefault},
    {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256", kDefault},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384", kDefault},
    {"TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384", kDefault},
    {"TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305", kDefault},
    {"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305", kDefault},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA", kDefault},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA", kDefault},
    {"TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA", kDefault},
    {"TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA", kDefault},
    {"TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256", kOnDemand},
    {"TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384", kOnDemand},
    {"TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA", kOnDemand},
    {"TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA", kOnDemand},
    {"TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", "", kOnDemand},
    {"TLS_RSA_WITH_3DES_EDE_CBC_SHA", "", kOnDemand},
    {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256", kOnDemand},
    {"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256", kOnDemand},
    {"TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256", kOnDemand},
    {"TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "", kOnDemand},
    {"TLS_ECDHE_RSA_WITH_RC4_128_SHA", "", kOnDemand},
    {"TLS_RSA_WITH_RC4_128_SHA", "", kOnDemand},
});

constexpr auto kTls13Suites = std::to_array<std::string_view>(
    {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"});

// etcd also accepts two legacy names that Go has dropped.
std::string_view CurrentName(std::string_view name) {
  if (name == "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305") {
    return "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256";
  }
  if (name == "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305") {
    return "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256";
  }
  return name;
}

bool IsKnown(std::string_view name) {
  return std::find(kTls13Suites.begin(), kTls13Suites.end(), name) != kTls13Suites.end() ||
         std::any_of(kSuites.begin(), kSuites.end(),
                     [&](const Suite& suite) { return suite.go_name == name; });
}

}  // namespace

StatusOr<std::string> OpenSslCiphers(const std::vector<std::string>& go_names,
                                     std::vector<std::string>* unsupported) {
  for (const std::string& name : go_names) {
    if (!IsKnown(CurrentName(name))) {
      return absl::InvalidArgumentError("unexpected TLS cipher suite " + GoQuote(name));
    }
  }
  const auto is_requested = [&](const Suite& suite) {
    if (go_names.empty()) return suite.by_default;
    return std::any_of(go_names.begin(), go_names.end(),
                       [&](const std::string& name) { return CurrentName(name) == suite.go_name; });
  };
  std::string list;
  for (const Suite& suite : kSuites) {
    if (!is_requested(suite)) continue;
    if (suite.openssl_name.empty()) {
      unsupported->emplace_back(suite.go_name);
      continue;
    }
    if (!list.empty()) list += ':';
    list += suite.openssl_name;
  }
  return list;
}

std::string_view OpenSslTls13Ciphers() {
  return "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
}

}  // namespace kvorum::tls
