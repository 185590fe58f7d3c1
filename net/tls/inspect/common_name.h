#pragma once
// Reads the names that a client certificate presents.

#include <optional>
#include <string>

#include "base/status.h"
#include "net/tls/session/context.h"

namespace kvorum::tls {

// Returns the CommonName of the first certificate in a PEM file, or "" if it has none.
StatusOr<std::string> ReadCommonName(const std::string& path);

// Returns the names in the certificate of outgoing connections. Returns nullopt if there is none,
// or while the files are being reloaded.
std::optional<PeerIdentity> ClientIdentityOf(Context* context);

}  // namespace kvorum::tls
