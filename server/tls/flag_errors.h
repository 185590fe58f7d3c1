#pragma once
// Errors of a Context that cannot be made say what is wrong with a file, in etcd's words, and often
// not with which.

#include <string_view>

#include "base/status.h"
#include "server/tls/tls.h"

namespace kvorum::server::tls {

// `error` with the flags and files before its text that it is about: "--trusted-ca-file=/ca.pem:
// x509: malformed certificate". Unchanged if it is not about a file. `prefix` of the flags: "" or
// "peer-". Reads the files again.
Status WithFlags(const Status& error, const Options& options, std::string_view prefix);

// Checks the files of --discovery-cert, --discovery-key and --discovery-cacert, any of which may be
// empty. An error names the flag. A CA file without certificates is an error unless
// `options.skip_server_verification` is set, because gRPC would fall back to the system's CAs.
Status CheckDiscoveryFiles(const Options& options);

}  // namespace kvorum::server::tls
