#pragma once
// Resolves a YAML scalar to a typed value. Follows go.yaml.in/yaml/v2 resolve.go.

#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"

namespace kvorum::flags {

// `tag` is "?" for an untagged plain scalar, "!" for a quoted one, or else the full tag
// ("tag:yaml.org,2002:int"). A number that Go's JSON prints without a decimal point or an exponent
// becomes an integer. Returns InvalidArgument if the text does not match the tag, or if JSON cannot
// represent the number.
StatusOr<nlohmann::json> ResolveScalar(std::string_view text, std::string_view tag);

}  // namespace kvorum::flags
