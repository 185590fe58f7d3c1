#include "cmd/kvorum/flags/field.h"

#include <absl/algorithm/container.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "base/go/byte_size.h"
#include "base/go/go_duration.h"
#include "base/go/go_value.h"
#include "base/go/urls.h"
#include "cmd/kvorum/flags/feature_gates.h"

namespace kvorum::flags {
namespace {

Strings Split(std::string_view text, char separator) {
  return absl::StrSplit(std::string(text), separator);
}

template <typename T, typename Value>
Status Assign(T* field, const StatusOr<Value>& value) {
  if (value.ok()) *field = *value;
  return value.status();
}

struct FieldWriter {
  Status operator()(std::monostate) const { return absl::OkStatus(); }
  Status operator()(bool* field) const { return Assign(field, ParseGoBool(text)); }
  Status operator()(int64_t* field) const { return Assign(field, ParseGoInt(text)); }
  Status operator()(uint64_t* field) const { return Assign(field, ParseGoUint(text)); }
  Status operator()(uint32_t* field) const {
    ASSIGN_OR_RETURN(const uint64_t number, ParseGoUint(text));
    *field = static_cast<uint32_t>(std::min<uint64_t>(number, UINT32_MAX));
    return absl::OkStatus();
  }
  Status operator()(Duration* field) const {
    const bool ok = Assign(field, ParseGoDuration(text)).ok();
    return ok ? absl::OkStatus() : absl::InvalidArgumentError("parse error");
  }
  Status operator()(std::string* field) const {
    *field = text;
    return absl::OkStatus();
  }
  Status operator()(Strings* field) const {
    *field = text.empty() ? Strings() : Split(text, ',');
    return absl::OkStatus();
  }

  std::string_view text;
};

struct FieldPrinter {
  std::string operator()(std::monostate) const { return ""; }
  std::string operator()(bool* field) const { return *field ? "true" : "false"; }
  std::string operator()(Duration* field) const { return FormatGoDuration(*field); }
  std::string operator()(std::string* field) const { return *field; }
  std::string operator()(Strings* field) const { return absl::StrJoin(*field, ","); }
  template <typename Integer>
  std::string operator()(Integer* field) const {
    return std::to_string(*field);
  }
};

// Reproduces a quirk of etcd's URL flags: an empty value, or a URL that is already in the list,
// leaves the list unchanged.
StatusOr<std::string> UrlsSyntax(const Field& field, std::string_view text) {
  if (text.empty() || absl::c_linear_search(Split(field.Text(), ','), text)) return field.Text();
  ASSIGN_OR_RETURN(const std::vector<Url> urls, ParseUrls(text));
  return absl::StrJoin(UrlTexts(urls), ",");
}

StatusOr<std::string> CorsSyntax(const Field& field, std::string_view text) {
  // etcd rejects an empty value, which is kvorum's default.
  if (text == "*" || text.empty()) return std::string(text);
  return UrlsSyntax(field, text);
}

StatusOr<std::string> UniqueSyntax(const Field&, std::string_view text) {
  const Strings elements = Split(text, ',');
  return absl::StrJoin(std::set<std::string>(elements.begin(), elements.end()), ",");
}

StatusOr<std::string> ChoiceSyntax(const Field& field, std::string_view text) {
  if (absl::c_linear_search(Split(field.choices, '|'), text)) return std::string(text);
  return absl::InvalidArgumentError("invalid value");
}

StatusOr<std::string> ChoicesSyntax(const Field& field, std::string_view text) {
  for (const std::string& value : Split(text, ',')) {
    if (ChoiceSyntax(field, value).ok()) continue;
    return absl::InvalidArgumentError("invalid value " + GoQuote(value));
  }
  return std::string(text);
}

StatusOr<std::string> GatesSyntax(const Field& field, std::string_view text) {
  return MergeFeatureGates(field.Text(), text);
}

StatusOr<std::string> Uint32Syntax(const Field&, std::string_view text) {
  ASSIGN_OR_RETURN(const uint32_t number, ParseGoUint32(text));
  return std::to_string(number);
}

}  // namespace

Status Field::Parse(std::string_view text) const {
  if (syntax != nullptr) {
    ASSIGN_OR_RETURN(const std::string checked, syntax(*this, text));
    return Put(checked);
  }
  const Status status = Put(text);
  const bool is_size = key_type == KeyType::kBytes || key_type == KeyType::kSignedBytes;
  if (!is_size || !absl::IsInvalidArgument(status)) return status;
  ASSIGN_OR_RETURN(const int64_t bytes, ParseByteSize(text));
  return Put(std::to_string(bytes));
}

Status Field::Put(std::string_view text) const { return std::visit(FieldWriter{text}, pointer); }

std::string Field::Text() const { return std::visit(FieldPrinter(), pointer); }

Field Urls(Strings* field) { return {field, KeyType::kCommaText, UrlsSyntax}; }
Field CorsOrigins(Strings* field) { return {field, KeyType::kCommaText, CorsSyntax}; }
Field UniqueStrings(Strings* field, KeyType type) { return {field, type, UniqueSyntax}; }
Field FeatureGates(std::string* field) { return {field, KeyType::kGates, GatesSyntax}; }
Field StrictUint32(uint32_t* field) { return {field, KeyType::kUint32, Uint32Syntax}; }

Field Choice(std::string* field, std::string_view choices) {
  return {field, KeyType::kText, ChoiceSyntax, choices};
}

Field Choices(std::string* field, std::string_view choices) {
  return {field, KeyType::kText, ChoicesSyntax, choices};
}

}  // namespace kvorum::flags
