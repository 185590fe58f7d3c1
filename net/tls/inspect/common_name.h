#pragma once
// Reads the name under which a client certificate logs in.

#include <string>

#include "base/status.h"

namespace kvorum::tls {

// Returns the CommonName of the first certificate in a PEM file, or "" if it has none.
StatusOr<std::string> ReadCommonName(const std::string& path);

}  // namespace kvorum::tls
