#pragma once
// The texts of --help and --version.

#include <string>

namespace kvorum::flags {

// Returns the usage summary, which is printed for --help and after an invalid flag.
std::string UsageText();
// Returns the list of flags with their defaults, for --help.
std::string FlagListText();
// Returns four lines in etcd's format, of which tools parse the first, and then kvorum's version.
std::string VersionText();

}  // namespace kvorum::flags
