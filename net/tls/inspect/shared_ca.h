#pragma once
// Compares CA bundles by their keys, since two files may hold the same CA.

#include <string>

#include "base/status.h"

namespace kvorum::tls {

// Returns true if the bundle `trusted_file` accepts certificates of a CA in `other_file`, because
// it holds that CA or its issuer.
StatusOr<bool> SharesCa(const std::string& trusted_file, const std::string& other_file);

}  // namespace kvorum::tls
