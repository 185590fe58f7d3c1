#pragma once
// Adds flag and file names to the errors of Context::New. Those errors are etcd's messages, which
// often do not say which file is at fault.

#include <string_view>

#include "base/status.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// Prefixes `error` with the flags and files that caused it, as in "--trusted-ca-file=/ca.pem: x509:
// malformed certificate". Returns it unchanged if no file caused it. `prefix` is the prefix of the
// flag names, "" or "peer-". Reads the files again to find the cause.
Status WithFlags(const Status& error, const Options& options, std::string_view prefix);

// Checks the files of a gRPC client's flags cert, key and cacert, any of which may be empty. An
// error names the flag, with `prefix`. A CA file without certificates is an error unless
// `options.skip_server_verification` is set, because no server could be trusted.
Status CheckClientFiles(const Options& options, std::string_view prefix);

}  // namespace kvorum::tls
