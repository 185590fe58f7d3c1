#pragma once
// Parses /etc/hosts, for the lookups that the C library does not offer.

#include <string>
#include <vector>

namespace kvorum {

struct HostsEntry {
  std::string address;  // In canonical form.
  std::string name;     // In lower case, without a trailing dot.
};

// Returns one entry for each name in `text`, in file order. Skips lines without a valid address.
std::vector<HostsEntry> ParseHostsFile(const std::string& text);

// Returns the contents of /etc/hosts, or an empty string if the file cannot be read.
std::string ReadHostsFile();

// Returns the addresses that the hosts file `text` lists for `name`, which may end with a dot.
std::vector<std::string> AddressesInHostsFile(const std::string& text, const std::string& name);

}  // namespace kvorum
