#pragma once
// Masks passwords in flags and environment variables before they are logged.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/kvorum/flags/flag_table.h"

namespace kvorum::flags {

// Returns `value` with its secret part replaced by "***".
std::string WithoutPassword(Secret secret, std::string_view value);

// Masks the passwords in a whole command line.
std::vector<std::string> WithoutPasswords(std::vector<std::string> args);
// Masks the value of "NAME=value" if the name ends in PASSWORD, like ETCD_ROOT_PASSWORD in
// Bitnami's images.
std::string VariableWithoutPassword(const std::string& entry);

}  // namespace kvorum::flags
