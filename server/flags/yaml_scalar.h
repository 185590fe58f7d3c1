#pragma once
// The value that a scalar of YAML stands for. Follows go.yaml.in/yaml/v2 resolve.go.

#include <string_view>

#include <nlohmann/json.hpp>

#include "base/status.h"

namespace kvorum::server::flags {

// `tag`: "?" for a plain scalar without one, "!" for one in quotes, else in full
// ("tag:yaml.org,2002:int"). A number that Go's JSON prints without point and exponent is an
// integer. InvalidArgument if the text does not fit the tag, or JSON has no such number.
StatusOr<nlohmann::json> ResolveScalar(std::string_view text, std::string_view tag);

}  // namespace kvorum::server::flags
