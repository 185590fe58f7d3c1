#pragma once
// FlagValues: the canonical value of every flag, collected from the command line, the environment
// or a configuration file.

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/kvorum/flags/flag_table.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

// Settings that exist only in the configuration file: the allowed common names of clients, the name
// in the discovery service's certificate, and an auth token for that service.
inline constexpr std::string_view kClientCertAllowedCn = "client-cert-allowed-cn";
inline constexpr std::string_view kDiscoveryServerName = "discovery-server-name";
inline constexpr std::string_view kDiscoveryAuthToken = "discovery-auth-token";

// Returns the error for an invalid flag value.
inline Status Invalid(const std::string& text) { return absl::InvalidArgumentError(text); }

class FlagValues {
 public:
  // Initializes every flag to its default.
  FlagValues();

  // Parses `text` and sets the flag. An etcd 3.6 flag also sets its replacement.
  Status Set(const FlagDefinition& flag, std::string_view text);
  // These set a value from a configuration file. It must be canonical already. List elements may
  // contain commas.
  void Put(std::string_view flag, std::string value);
  void PutList(std::string_view flag, std::vector<std::string> elements);
  // Returns true if the flag was set on the command line, by a variable or in a file.
  bool IsSet(std::string_view flag) const { return set_.contains(flag); }

  // The flags that a repetition has changed, each with the value that it has lost, or with "" if
  // that is unknown.
  using Replaced = std::vector<std::pair<std::string_view, std::string>>;
  const Replaced& replaced() const { return replaced_; }
  void NoteRepetition(const FlagDefinition& flag) { replaced_.emplace_back(flag.name, ""); }

  // These return the canonical value. REQUIRES: the flag is in the table and has the matching kind.
  const std::string& Text(std::string_view flag) const { return values_.find(flag)->second; }
  bool Bool(std::string_view flag) const { return Text(flag) == "true"; }
  int64_t Int(std::string_view flag) const;
  uint64_t Uint(std::string_view flag) const;
  // Returns the elements of a list, or no elements for "".
  std::vector<std::string> List(std::string_view flag) const;

 private:
  std::map<std::string_view, std::string> values_;
  std::map<std::string_view, std::vector<std::string>> lists_;  // The values set by PutList.
  std::set<std::string_view> set_;
  Replaced replaced_;
};

// Returns an error if a flag with this prefix differs from its default. The default itself is
// accepted, because templates often spell it out.
Status RequireDefaults(const FlagValues& values, std::string_view prefix, std::string_view needed);

// The result of ReadEnvironment.
struct EnvironmentResult {
  Status status;  // Not OK if a variable has an invalid value.
  // True if both a flag and its variable are set. That is fatal, and the last of `lines` reports
  // it.
  bool shadowed = false;
  std::vector<LogLine> lines;
};

// Sets every flag that is not set yet from its ETCD_* variable. Empty variables are ignored.
EnvironmentResult ReadEnvironment(const std::vector<std::string>& environment, FlagValues* values);

// Checks the values for consistency. Returns the first error, in the order of etcd's checks.
Status Validate(const FlagValues& values);

inline constexpr char kAdvertiseClientUrlsMissing[] =
    "--advertise-client-urls is required when --listen-client-urls is set explicitly";

}  // namespace kvorum::flags
