#include "net/tls/session/client_hello.h"

#include <algorithm>

#include "base/go/go_quote.h"

namespace kvorum::tls {
namespace {

std::vector<uint16_t> Numbers(const unsigned char* bytes, size_t size) {
  std::vector<uint16_t> numbers;
  for (size_t i = 0; i + 1 < size; i += 2) {
    numbers.push_back(static_cast<uint16_t>(bytes[i] << 8 | bytes[i + 1]));
  }
  return numbers;
}

std::vector<std::string_view> AlpnNames(std::string_view wire) {
  std::vector<std::string_view> names;
  while (!wire.empty()) {
    const size_t length = static_cast<unsigned char>(wire.front());
    names.push_back(wire.substr(1, length));
    wire.remove_prefix(std::min(length + 1, wire.size()));
  }
  return names;
}

}  // namespace

uint16_t WireNumber(Version version) {
  return version == Version::kTls12 ? TLS1_2_VERSION : TLS1_3_VERSION;
}

std::vector<uint16_t> OfferedVersions(SSL* ssl) {
  const unsigned char* list = nullptr;
  size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_supported_versions, &list, &size) == 1 &&
      size > 1) {
    return Numbers(list + 1, size - 1);
  }
  // Without the supported_versions extension, the maximum is TLS 1.2 whatever legacy_version says.
  const unsigned newest = std::min(SSL_client_hello_get0_legacy_version(ssl), TLS1_2_VERSION + 0u);
  std::vector<uint16_t> versions;
  for (unsigned version = newest; version >= TLS1_VERSION; --version) {
    versions.push_back(static_cast<uint16_t>(version));
  }
  return versions;
}

std::vector<uint16_t> OfferedCiphers(SSL* ssl) {
  const unsigned char* list = nullptr;
  const size_t size = SSL_client_hello_get0_ciphers(ssl, &list);
  return Numbers(list, size);
}

uint16_t PickVersion(const std::vector<uint16_t>& offered, Version min, Version max) {
  uint16_t best = 0;
  for (const uint16_t version : offered) {
    if (version >= WireNumber(min) && version <= WireNumber(max)) best = std::max(best, version);
  }
  return best;
}

StatusOr<std::string_view> PickAlpn(const std::vector<std::string>& ours,
                                    std::string_view offered) {
  const std::vector<std::string_view> theirs = AlpnNames(offered);
  if (ours.empty() || theirs.empty()) return std::string_view();
  bool as_without = false;
  for (const std::string& name : ours) {
    for (const std::string_view other : theirs) {
      if (name == other) return other;
      as_without |= name == "h2" && other == "http/1.1";
    }
  }
  // Like Go, an "h2" server treats a client that offers only HTTP/1.1 as one without ALPN.
  if (as_without) return std::string_view();
  std::string list;
  for (const std::string_view other : theirs) list += (list.empty() ? "" : " ") + GoQuote(other);
  return absl::InvalidArgumentError("tls: client requested unsupported application protocols ([" +
                                    list + "])");
}

}  // namespace kvorum::tls
