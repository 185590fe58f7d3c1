#include "base/net/hosts_file.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <optional>

#include "base/files/env.h"
#include "base/net/ip_address.h"

namespace kvorum {
namespace {

std::string HostsKey(const std::string& name) {
  return absl::AsciiStrToLower(absl::StripSuffix(name, "."));
}

}  // namespace

std::vector<HostsEntry> ParseHostsFile(const std::string& text) {
  std::vector<HostsEntry> entries;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::vector<std::string> words =
        absl::StrSplit(line.substr(0, line.find('#')), absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    const std::optional<std::string> address = words.empty() ? std::nullopt : CanonicalIp(words[0]);
    if (!address) continue;
    for (size_t i = 1; i < words.size(); ++i) entries.push_back({*address, HostsKey(words[i])});
  }
  return entries;
}

std::string ReadHostsFile() { return PosixEnv().ReadFile("/etc/hosts").value_or(""); }

std::vector<std::string> AddressesInHostsFile(const std::string& text, const std::string& name) {
  const std::string key = HostsKey(name);
  std::vector<std::string> addresses;
  for (const HostsEntry& entry : ParseHostsFile(text)) {
    if (entry.name == key) addresses.push_back(entry.address);
  }
  return addresses;
}

}  // namespace kvorum
