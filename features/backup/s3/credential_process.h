#pragma once
// Obtains credentials from the program in a profile's credential_process setting.

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "features/backup/s3/credentials.h"

namespace kvorum::backup {

// Splits a command into arguments by the quoting rules of a POSIX shell, as the AWS CLI does.
// Nothing is expanded. An unquoted # or ; at the start of a word begins a comment.
StatusOr<std::vector<std::string>> SplitCommand(std::string_view command);

// Returns InvalidArgument if `command` cannot be split.
StatusOr<CredentialProvider> NewProcessProvider(std::string_view command);

}  // namespace kvorum::backup
