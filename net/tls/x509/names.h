#pragma once
// Host name verification with the rules of Go's crypto/x509. Only subject alternative names (SANs)
// are matched, never the common name.

#include <string>
#include <string_view>
#include <vector>

#include "net/tls/openssl_ptr.h"
#include "net/tls/tls.h"
#include "net/tls/x509/host_match.h"

namespace kvorum::tls {

// Returns the last common name of the subject, or an empty string if there is none.
std::string CommonName(X509* certificate);

// Returns the common name and the DNS and IP SANs. Leaves `verified` false.
PeerIdentity IdentityOf(X509* certificate);

// Returns true if `text` is an IP address, with or without brackets, and sets *canonical to Go's
// format of it.
bool ParseIp(std::string_view text, std::string* canonical);

// Returns Go's message for a mismatch, such as "x509: certificate is valid for 127.0.0.1, not
// 10.0.0.1". `has_san` is true if the certificate has a SAN extension.
std::string HostnameError(const PeerIdentity& names, bool has_san, std::string_view host);

}  // namespace kvorum::tls
