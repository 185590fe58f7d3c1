#pragma once
// Parses the shared credentials file and the config file of the AWS tools.
//
// A setting is `name = value` or `name: value`. Names are case-insensitive, and the last value
// wins. The text may have any line ends and a byte order mark, and may be UTF-16.

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::backup {

// The sections of the config file are [profile NAME] and [default], and those of the credentials
// file are [NAME].
enum class AwsFile { kCredentials, kConfig };

// The settings by their names in lower case. Values have neither quotes nor comments, except for
// credential_process, whose quotes separate its arguments.
using AwsProfile = std::map<std::string, std::string>;

// Returns nullopt if `text` has no profile `name`.
std::optional<AwsProfile> ParseAwsProfile(std::string_view text, AwsFile file,
                                          const std::string& name);

}  // namespace kvorum::backup
