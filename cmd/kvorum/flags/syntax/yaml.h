#pragma once
// Parses YAML into the JSON that etcd's configuration reader produces (sigs.k8s.io/yaml on
// go.yaml.in/yaml/v2). Unquoted scalars are typed by the rules of YAML 1.1: `yes` is true, `010` is
// 8, `1e3` is 1000 and `~` is null. Quoted scalars are strings.
//
// If a key occurs twice, the last value wins. `<<` merges the keys of other mappings at its
// position. Memory use is bounded by the size of the input, a nesting limit of 500 levels, and a
// limit on alias expansion.

#include <set>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"

namespace kvorum::flags {

struct Yaml {
  nlohmann::json json;  // Null if the text has only comments.
  // The same tree with each number and boolean as the string that the file has ("0123", "yes").
  nlohmann::json as_written;
  std::set<std::string> repeated_keys;  // The top-level keys that have lost an earlier value.
  bool more = false;  // True if more input follows the first document. That input is ignored.
};

// Returns InvalidArgument with etcd's message, such as "yaml: line 3: mapping values are not
// allowed in this context". As in etcd, some errors name the line before the faulty one.
StatusOr<Yaml> ParseYaml(std::string_view text);

}  // namespace kvorum::flags
