#pragma once
// The keys of the configuration file, with their types and their equivalent flags.
//
// Follows the structs that etcd decodes the file into (server/embed/config.go: configYAML).

#include <span>
#include <string_view>

namespace kvorum::flags {

enum class KeyType {
  kSection,
  kText,
  kCommaText,  // In etcd, a string of comma-separated elements.
  kGates,      // Like kCommaText, with elements of the form name=true.
  kQuotas,     // Like kCommaText, with elements of the form prefix=size.
  kList,
  kNames,  // A list whose elements may contain commas.
  kBoolean,
  kInt64,
  kUint64,
  kUint32,
  kBytes,         // A number of bytes, which may have a unit.
  kNanoseconds,   // The flag's value is a duration.
  kMilliseconds,  // The flag's value is an integer.
  kSeconds,       // The flag's value is an integer.
};

struct ConfigKey {
  std::string_view section;  // For example "discovery-config.client". Empty at the top level.
  std::string_view name;
  KeyType type;
  std::string_view flag = {};  // Empty if the flag has the same name as the key.
};

// The `flag` of keys that are validated and then ignored, as in etcd.
inline constexpr std::string_view kNoFlag = "-";

std::span<const ConfigKey> AllConfigKeys();

}  // namespace kvorum::flags
