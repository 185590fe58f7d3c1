#pragma once
// Stray text: a trailing comment or whitespace that has become a part of a setting's value, as it
// does in the environment files of systemd and Docker.

#include <string_view>

#include "base/status.h"
#include "server/config.h"

namespace kvorum::flags {

// Returns a phrase that describes the stray text in `value`, or "" if there is none.
std::string_view DescribeStrayText(std::string_view value);

// Returns an error if a start would create a directory for --data-dir or --wal-dir whose name has
// stray text. The member would be empty beside its real data. An existing directory may have any
// name.
Status CheckNewDirectoryNames(const server::Config& config);

}  // namespace kvorum::flags
