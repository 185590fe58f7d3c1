#pragma once
// Converts the client and peer TLS flags to tls::Options.

#include <optional>
#include <string>

#include "base/status.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "server/config.h"

namespace kvorum::flags {

// Parses "TLS1.2" or "TLS1.3". Returns nullopt for "", and InvalidArgument with etcd's message for
// anything else.
StatusOr<std::optional<tls::Version>> TlsVersion(const std::string& text);

// Sets client_tls, peer_tls and the auto-TLS fields of `config`. REQUIRES: `values` is validated.
void SetTls(const FlagValues& values, server::Config* config);

}  // namespace kvorum::flags
