#pragma once
// Converts the value of one key of the configuration file to the value of its flag.
//
// Every value that etcd accepts keeps etcd's meaning. Other forms are accepted if they have only
// one plausible meaning: a number for a string, a quoted number or boolean, a duration with a unit,
// and a list for a comma-separated string or the reverse.

#include <string>
#include <variant>

#include <nlohmann/json.hpp>

#include "base/status.h"
#include "cmd/kvorum/flags/field.h"

namespace kvorum::flags {

// Numbers, booleans and durations are canonical; strings are as written in the file.
using ConfigValue = std::variant<std::string, Strings>;

// `value` and `as_written` are the same node of the two trees of a Yaml. Returns InvalidArgument
// "expected ..., got ..." if the value does not fit `type`, which must not be kSection.
StatusOr<ConfigValue> ConvertConfigValue(KeyType type, const nlohmann::json& value,
                                         const nlohmann::json& as_written);

// Returns the error for a value that does not fit `type`.
Status ConfigTypeError(KeyType type, const nlohmann::json& value, const nlohmann::json& as_written);

}  // namespace kvorum::flags
