#include "cmd/kvorum/flags/syntax/yaml_scalar.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <string>

#include "base/go/go_value.h"
#include "base/strings.h"

namespace kvorum::flags {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kStandardTag = "tag:yaml.org,2002:";
// Go's JSON package uses an exponent outside of this range.
constexpr double kMinWithExponent = 1e21;
constexpr double kMinWithoutExponent = 1e-6;

bool IsAnyOfThese(std::string_view text, std::initializer_list<std::string_view> all) {
  return std::find(all.begin(), all.end(), text) != all.end();
}

std::optional<Json> YamlConstant(std::string_view text) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  if (IsAnyOfThese(text, {"y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"}))
    return true;
  if (IsAnyOfThese(text,
                   {"n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"}))
    return false;
  if (IsAnyOfThese(text, {"", "~", "null", "Null", "NULL"})) return Json();
  if (IsAnyOfThese(text, {".nan", ".NaN", ".NAN"})) return std::nan("");
  if (IsAnyOfThese(text, {".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"})) return kInfinity;
  if (IsAnyOfThese(text, {"-.inf", "-.Inf", "-.INF"})) return -kInfinity;
  return std::nullopt;
}

std::optional<Json> YamlFloat(const std::string& text) {
  double value = 0;
  // Reject "inf", "nan" and hexadecimal numbers, which SimpleAtod would accept.
  if (text.find_first_not_of("0123456789+-.eE") != std::string::npos) return std::nullopt;
  if (!absl::SimpleAtod(text, &value) || !std::isfinite(value)) return std::nullopt;
  return value;
}

std::optional<Json> YamlNumber(std::string_view text) {
  if (text.empty() || std::string_view("+-.0123456789").find(text[0]) == std::string_view::npos) {
    return std::nullopt;
  }
  std::string digits(text);
  if (text[0] == '.') return YamlFloat(digits);
  std::erase(digits, '_');
  if (const StatusOr<int64_t> value = ParseGoInt(digits); value.ok()) return *value;
  if (const StatusOr<uint64_t> value = ParseGoUint(digits); value.ok()) return *value;
  return YamlFloat(digits);
}

std::string_view YamlKind(const Json& value) {
  if (value.is_null()) return "null";
  if (value.is_boolean()) return "bool";
  if (value.is_number_float()) return "float";
  return value.is_number() ? "int" : "str";
}

// Returns the number as Go's JSON package prints it: "1.5", "1e+21".
std::string GoJsonNumber(double value) {
  const double size = std::abs(value);
  const bool plain = size == 0 || (size >= kMinWithoutExponent && size < kMinWithExponent);
  char digits[64];
  const auto format = plain ? std::chars_format::fixed : std::chars_format::scientific;
  std::string text(digits, std::to_chars(digits, digits + sizeof(digits), value, format).ptr);
  // Go prints "1e-07" as "1e-7".
  if (const size_t zero = text.find("e-0"); zero != std::string::npos) text.erase(zero + 2, 1);
  return text;
}

StatusOr<Json> JsonNumber(double value) {
  if (!std::isfinite(value)) {
    const char* name = std::isnan(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf";
    return absl::InvalidArgumentError(StrCat("json: unsupported value: ", name));
  }
  const std::string text = GoJsonNumber(value);
  if (const StatusOr<int64_t> whole = ParseGoInt(text); whole.ok()) return Json(*whole);
  if (const StatusOr<uint64_t> whole = ParseGoUint(text); whole.ok()) return Json(*whole);
  return Json(value);
}

}  // namespace

StatusOr<Json> ResolveScalar(std::string_view text, std::string_view tag) {
  std::string_view wanted;
  if (tag != "?") {
    if (!tag.starts_with(kStandardTag)) return Json(text);
    wanted = tag.substr(kStandardTag.size());
    if (!IsAnyOfThese(wanted, {"null", "bool", "int", "float"})) return Json(text);
  }
  std::optional<Json> value = YamlConstant(text);
  if (!value) value = YamlNumber(text);
  if (!value) value = Json(text);
  const std::string_view kind = YamlKind(*value);
  if (!wanted.empty() && kind != wanted && !(wanted == "float" && kind == "int")) {
    return absl::InvalidArgumentError(
        StrCat("yaml: cannot decode !!", kind, " `", text, "` as a !!", wanted));
  }
  if (value->is_number_float()) return JsonNumber(value->get<double>());
  return *std::move(value);
}

}  // namespace kvorum::flags
