#pragma once
// Finds the certificates of a configuration that peers or clients would reject, or that etcd and
// kvorum treat differently, for --check-config. docs/tls.md has the rules.

#include <string>
#include <string_view>
#include <vector>

#include "net/tls/tls.h"

namespace kvorum::tls {

// Reads the files, and returns one sentence per finding. Files that cannot be loaded are skipped,
// because Context::New reports those. `prefix` is the prefix of the flag names, "" or "peer-".
std::vector<std::string> FindDifferences(const Options& options, std::string_view prefix);

// Returns the path of each certificate file of `options` that has a certificate in its own CRL.
// Files that cannot be loaded are skipped.
std::vector<std::string> FindRevokedFiles(const Options& options);

}  // namespace kvorum::tls
