#pragma once
// The key exchange groups of TLS, in Go's order of preference.

#include <absl/functional/function_ref.h>

#include <string>

namespace kvorum::tls {

// Returns the argument for SSL_CTX_set1_groups_list. It omits the groups that `accepts` rejects,
// such as X25519 under a FIPS provider, because OpenSSL would otherwise reject the whole list.
std::string OpenSslGroups(absl::FunctionRef<bool(const char* list)> accepts);

}  // namespace kvorum::tls
