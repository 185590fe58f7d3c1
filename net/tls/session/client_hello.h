#pragma once
// Server-side helpers that inspect a ClientHello, to negotiate the connection and to report errors.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "net/tls/openssl_ptr.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// Returns the number of `version` in the protocol, which OpenSSL also uses.
uint16_t WireNumber(Version version);

// Returns the TLS versions that the client offers, as Go interprets them.
std::vector<uint16_t> OfferedVersions(SSL* ssl);

// Returns the cipher suites that the client offers.
std::vector<uint16_t> OfferedCiphers(SSL* ssl);

// Returns the highest version in `offered` from `min` to `max`, or 0 if there is none.
uint16_t PickVersion(const std::vector<uint16_t>& offered, Version min, Version max);

// Selects the ALPN protocol. `offered` is in wire format, a list of length-prefixed names. Returns
// a view into `offered`, an empty view to proceed without ALPN, or Go's error if the two sides have
// no protocol in common.
StatusOr<std::string_view> PickAlpn(const std::vector<std::string>& ours, std::string_view offered);

}  // namespace kvorum::tls
