#pragma once
// The values of all flags while the command line and the environment are read.

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/flags/flag_table.h"
#include "server/flags/flags.h"

namespace kvorum::server::flags {

// Settings that only a configuration file can have: the common names allowed to clients; the name
// in the discovery service's certificate, and a token for it.
inline constexpr std::string_view kClientCertAllowedCn = "client-cert-allowed-cn";
inline constexpr std::string_view kDiscoveryServerName = "discovery-server-name";
inline constexpr std::string_view kDiscoveryAuthToken = "discovery-auth-token";

class FlagValues {
 public:
  // Everything at its default.
  FlagValues();

  // An old flag sets what it means as well.
  Status Set(const FlagDefinition& flag, std::string_view text);
  // From a configuration file: canonical already, and elements may have commas in them.
  void Put(std::string_view flag, std::string value);
  void PutList(std::string_view flag, std::vector<std::string> elements);
  // Given on the command line, by a variable or by a file.
  bool IsSet(std::string_view flag) const { return set_.contains(flag); }

  // The canonical value. REQUIRES for all of these: the flag is in the table, and of that kind.
  const std::string& Text(std::string_view flag) const { return values_.find(flag)->second; }
  bool Bool(std::string_view flag) const { return Text(flag) == "true"; }
  int64_t Int(std::string_view flag) const;
  uint64_t Uint(std::string_view flag) const;
  // The elements of a list; none for "".
  std::vector<std::string> List(std::string_view flag) const;

 private:
  std::map<std::string_view, std::string> values_;
  std::map<std::string_view, std::vector<std::string>> lists_;  // what PutList has set
  std::set<std::string_view> set_;
};

// The outcome of reading the environment.
struct EnvironmentResult {
  Status status;          // a bad value
  bool shadowed = false;  // a variable beside its flag: fatal, the last line says so
  std::vector<LogLine> lines;
};

// Sets every flag that is not set yet from its ETCD_* variable; empty ones do not count.
EnvironmentResult ReadEnvironment(const std::vector<std::string>& environment, FlagValues* values);

// Returns the first contradiction, in etcd's order.
Status Validate(const FlagValues& values);

inline constexpr char kAdvertiseClientUrlsMissing[] =
    "--advertise-client-urls is required when --listen-client-urls is set explicitly";

}  // namespace kvorum::server::flags
