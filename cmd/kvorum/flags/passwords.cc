#include "cmd/kvorum/flags/passwords.h"

#include <algorithm>

#include "base/url_credentials.h"
#include "cmd/kvorum/flags/flag_values.h"

namespace kvorum::flags {
namespace {

constexpr std::string_view kMask = "***";

// A backup URL with credentials is rejected, but only after it has been logged.
std::string WithoutUrlCredentials(std::string_view url) {
  if (url.starts_with("file:")) return std::string(url);
  const size_t scheme = url.find("://");
  const size_t host = scheme == std::string_view::npos ? 0 : scheme + 3;
  const size_t at = url.rfind('@');
  std::string masked(url);
  // The '?' may be part of a password, or the '@' part of a parameter.
  if (at != std::string_view::npos && url.find('?') < at) {
    return masked.substr(0, std::min(host, url.find('?'))).append(kMask);
  }
  if (at != std::string_view::npos && at >= host) masked.replace(host, at - host, kMask);
  const size_t query = masked.find('?');
  return query == std::string::npos ? masked : masked.substr(0, query + 1).append(kMask);
}

}  // namespace

std::string WithoutPassword(Secret secret, std::string_view value) {
  if (secret == Secret::kUrlCredentials) return WithoutUrlCredentials(value);
  size_t password = value.size();  // The offset at which the password begins.
  if (secret == Secret::kAll) password = 0;
  if (const size_t colon = value.find(':'); secret == Secret::kAfterColon && colon < value.size()) {
    password = colon + 1;
  }
  if (password == value.size()) return std::string(value);
  return std::string(value.substr(0, password)).append(kMask);
}

std::string VariableWithoutPassword(const std::string& entry) {
  const std::string name = entry.substr(0, entry.find('='));
  const bool has_value = name.size() + 1 < entry.size();
  return has_value && name.ends_with("PASSWORD") ? (name + "=").append(kMask) : entry;
}

std::vector<std::string> WithoutPasswords(std::vector<std::string> args) {
  const FlagValues table;
  for (size_t i = 0; i < args.size(); ++i) {
    const std::string arg = args[i];
    const size_t name = arg.starts_with("--") ? 2 : 1;
    if (!arg.starts_with('-')) continue;
    const size_t equals = arg.find('=');
    const Flag* flag = table.Find(arg.substr(name, equals == arg.npos ? equals : equals - name));
    if (flag == nullptr) continue;
    const Secret secret = flag->traits.secret;
    if (equals != std::string::npos) {
      args[i] = arg.substr(0, equals + 1) + WithoutPassword(secret, arg.substr(equals + 1));
    } else if (i + 1 < args.size()) {
      args[i + 1] = WithoutPassword(secret, args[i + 1]);
    }
  }
  for (std::string& arg : args) arg = MaskUrlCredentials(arg);
  return args;
}

}  // namespace kvorum::flags
