#pragma once
// The table of all etcd 3.7 flags and kvorum's own, each with its type, default, level of support
// and help text. Command-line parsing, environment variables, validation and --help all use this
// one table, so they cannot disagree.
//
// Follows etcd server/embed/config.go and server/etcdmain/config.go.

#include <span>
#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum::flags {

enum class Kind {
  kString,
  kBool,
  kInt,
  kUint,
  kUint32,
  kDuration,
  kUrls,           // http, https, unix or unixs URLs, deduplicated and sorted.
  kCorsOrigins,    // Like kUrls, or "*".
  kUniqueStrings,  // Deduplicated and sorted.
  kChoice,         // One of `choices`.
  kChoices,        // A list of `choices`. Repeated flags accumulate.
  kFeatureGates,
  kIgnored,  // Parsed like a boolean flag and then discarded.
  kRenamed,  // An alias of the flag that `choices` names.
  kFeature,  // A boolean that sets the feature gate that `choices` names.
};

enum class Support {
  // The flag is implemented.
  kUsed,
  // The flag is silently ignored. Either it has no effect in etcd while the other flags are at
  // their defaults, or it tunes something that kvorum does not have.
  kInert,
  // The flag has an effect only in etcd. A value other than the default causes a warning.
  kNoEffect,
};

struct FlagDefinition {
  std::string_view section;  // The section of the help text.
  std::string_view name;
  Kind kind;
  std::string_view initial;  // The default value.
  Support support;
  std::string_view help;
  std::string_view choices = {};  // Separated by '|'.
};

// Returns the flags in the order of the help text.
std::span<const FlagDefinition> AllFlags();
// REQUIRES: `name` is in AllFlags().
const FlagDefinition& FindFlag(std::string_view name);

// Returns true for a flag that etcd lacks.
inline bool IsOwnFlag(const FlagDefinition& flag) { return flag.help.starts_with("kvorum only"); }

// Returns the flags that etcd 3.6 accepts and 3.7 rejects. They are not in AllFlags().
std::span<const FlagDefinition> OldFlags();

// Parses `text` and returns the flag's new value in canonical form, which is the same for all
// equivalent spellings. `before` is the flag's previous value. An error's message is the part that
// Go's flag package prints after the colon.
StatusOr<std::string> Canonical(const FlagDefinition& flag, std::string_view before,
                                std::string_view text);

// Returns the flag's variable, such as "ETCD_LISTEN_CLIENT_URLS" for "listen-client-urls".
std::string EnvironmentName(std::string_view flag);

}  // namespace kvorum::flags
