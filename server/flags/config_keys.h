#pragma once
// The keys of a configuration file: their types, and the flags that mean the same.
//
// Follows the structs that etcd decodes the file into (server/embed/config.go: configYAML).

#include <span>
#include <string_view>

namespace kvorum::server::flags {

enum class KeyType {
  kSection,
  kText,
  kCommaText,  // a string of comma-separated elements in etcd
  kGates,      // as kCommaText, with elements of the form name=true
  kList,
  kNames,  // a list whose elements may contain commas
  kBoolean,
  kInt64,
  kUint64,
  kUint32,
  kNanoseconds,   // its flag takes a duration
  kMilliseconds,  // its flag takes an integer
  kSeconds,       // its flag takes an integer
};

struct ConfigKey {
  std::string_view section;  // "discovery-config.client"; empty at the top level
  std::string_view name;
  KeyType type;
  std::string_view flag = {};  // empty: of the same name
};

// The flag of keys that are checked and then have no effect, as in etcd.
inline constexpr std::string_view kNoFlag = "-";

std::span<const ConfigKey> AllConfigKeys();

}  // namespace kvorum::server::flags
