#pragma once
// A server's notes on a client's first message, for its errors, and its choices from it.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/tls/openssl_ptr.h"
#include "server/tls/tls.h"

namespace kvorum::server::tls {

// The versions a client offers, as Go understands them.
std::vector<uint16_t> OfferedVersions(SSL* ssl);

// The cipher suites a client offers.
std::vector<uint16_t> OfferedCiphers(SSL* ssl);

// The newest version of `offered` that lies in the range; 0: none.
uint16_t PickVersion(const std::vector<uint16_t>& offered, Version min, Version max);

// `offered` as it travels (each name after its length). The picked name is a part of `offered`;
// empty: none, which is fine. An error in Go's words if the two sides do not go together.
StatusOr<std::string_view> PickAlpn(const std::vector<std::string>& ours, std::string_view offered);

}  // namespace kvorum::server::tls
