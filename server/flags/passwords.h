#pragma once
// Passwords among the flags, which the log does not show.

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::server::flags {

// `value` of a flag with "***" for the password in it.
std::string WithoutPassword(std::string_view flag, std::string_view value);

// The same of a command line.
std::vector<std::string> WithoutPasswords(std::vector<std::string> args);
// Masks the value of "NAME=value" if the name ends in PASSWORD, like ETCD_ROOT_PASSWORD in
// Bitnami's images.
std::string VariableWithoutPassword(const std::string& entry);

}  // namespace kvorum::server::flags
