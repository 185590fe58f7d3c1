#pragma once
// Translates the Go crypto/tls cipher suite names of --cipher-suites to OpenSSL's names.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace kvorum::tls {

// Returns OpenSSL's TLS 1.2 cipher list for `go_names`, or for Go's defaults if that is empty. As
// in Go, the list is in Go's order of preference, regardless of the flag's order. TLS 1.3 suites
// are always enabled, so their names add nothing and the list may be empty. Suites that this
// OpenSSL build lacks (RC4, 3DES) are omitted, and their names are appended to *unsupported.
// Returns InvalidArgument with etcd's message for a name that Go does not know.
StatusOr<std::string> OpenSslCiphers(const std::vector<std::string>& go_names,
                                     std::vector<std::string>* unsupported);

// Returns OpenSSL's cipher list for TLS 1.3, which is not configurable.
std::string_view OpenSslTls13Ciphers();

}  // namespace kvorum::tls
