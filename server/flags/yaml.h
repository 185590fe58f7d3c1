#pragma once
// YAML as the JSON that etcd's reader of configuration files makes of it (sigs.k8s.io/yaml on
// go.yaml.in/yaml/v2). So what looks like another type is one: by the rules of YAML 1.1 a plain
// `yes` is true, `010` is 8, `1e3` is 1000 and `~` is null; in quotes they are texts.
//
// Of a key that comes twice the last counts; `<<` takes in the keys of other maps where it stands.
// Bounded: by the text, by 500 levels, and by what aliases may add to that.

#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"

namespace kvorum::server::flags {

struct Yaml {
  nlohmann::json json;  // null if there is nothing but comments
  // The same tree with each number and boolean as the string that the file has ("0123", "yes").
  nlohmann::json as_written;
  bool more = false;  // something follows the first document, which alone was read
};

// InvalidArgument with what etcd says: "yaml: line 3: mapping values are not allowed in this
// context". In some errors etcd's line is the one above.
StatusOr<Yaml> ParseYaml(std::string_view text);

}  // namespace kvorum::server::flags
