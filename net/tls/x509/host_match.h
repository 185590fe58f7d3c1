#pragma once
// The part of names.h that needs none of OpenSSL's types, for callers outside net/tls/.

#include <string_view>

#include "net/tls/tls.h"

namespace kvorum::tls {

// Returns true if a certificate with these names is valid for `host`, a DNS name or an IP address.
// A wildcard is supported only as the entire first label.
bool IsGoodFor(const PeerIdentity& names, std::string_view host);

}  // namespace kvorum::tls
