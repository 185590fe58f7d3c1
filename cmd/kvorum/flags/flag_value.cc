// Canonical forms of flag values; see flag_table.h.

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/go/go_duration.h"
#include "base/go/go_value.h"
#include "base/go/urls.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/byte_size.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_table.h"

namespace kvorum::flags {
namespace {

std::vector<std::string> Split(std::string_view text, char separator) {
  return absl::StrSplit(std::string(text), separator);
}

template <typename T>
StatusOr<std::string> Decimal(const StatusOr<T>& number) {
  if (!number.ok()) return number.status();
  return std::to_string(*number);
}

bool IsChoice(const FlagDefinition& flag, std::string_view text) {
  for (const std::string& choice : Split(flag.choices, '|')) {
    if (choice == text) return true;
  }
  return false;
}

// Reproduces a quirk of etcd's URL flags: an empty value, or a URL that is already in the list,
// leaves the list unchanged.
StatusOr<std::string> CanonicalUrls(std::string_view before, std::string_view text) {
  const std::vector<std::string> had = Split(before, ',');
  if (text.empty() || std::find(had.begin(), had.end(), text) != had.end()) {
    return std::string(before);
  }
  ASSIGN_OR_RETURN(const std::vector<Url> urls, ParseUrls(text));
  return absl::StrJoin(UrlTexts(urls), ",");
}

StatusOr<std::string> CanonicalChoices(const FlagDefinition& flag, std::string_view before,
                                       std::string_view text) {
  std::multiset<std::string> values;
  if (before != flag.initial) {
    for (const std::string& value : Split(before, ',')) values.insert(value);
  }
  for (const std::string& value : Split(text, ',')) {
    if (!IsChoice(flag, value)) {
      return absl::InvalidArgumentError("invalid value " + GoQuote(value));
    }
    values.insert(value);
  }
  return absl::StrJoin(values, ",");
}

std::string CanonicalStrings(std::string_view text) {
  const std::vector<std::string> chunks = Split(text, ',');
  return absl::StrJoin(std::set<std::string>(chunks.begin(), chunks.end()), ",");
}

StatusOr<std::string> CanonicalInEtcd(const FlagDefinition& flag, std::string_view before,
                                      std::string_view text) {
  switch (flag.kind) {
    case Kind::kString:
      return std::string(text);
    case Kind::kBool: {
      ASSIGN_OR_RETURN(const bool value, ParseGoBool(text));
      return value ? "true" : "false";
    }
    case Kind::kInt:
      return Decimal(ParseGoInt(text));
    case Kind::kUint:
      return Decimal(ParseGoUint(text));
    case Kind::kUint32:
      return Decimal(ParseGoUint32(text));
    case Kind::kDuration: {
      const StatusOr<Duration> value = ParseGoDuration(text);
      if (!value.ok()) return absl::InvalidArgumentError("parse error");
      return FormatGoDuration(*value);
    }
    case Kind::kCorsOrigins:
      if (text == "*") return std::string(before);
      if (text.empty()) return ParseUrls(text).status();
      [[fallthrough]];
    case Kind::kUrls:
      return CanonicalUrls(before, text);
    case Kind::kUniqueStrings:
      return CanonicalStrings(text);
    case Kind::kChoice:
      if (!IsChoice(flag, text)) return absl::InvalidArgumentError("invalid value");
      return std::string(text);
    case Kind::kChoices:
      return CanonicalChoices(flag, before, text);
    case Kind::kFeatureGates:
      return MergeFeatureGates(before, text);
    case Kind::kIgnored:
      return std::string();
    case Kind::kRenamed:  // FlagValues::Set resolves these two to their target flags.
    case Kind::kFeature:
      break;
  }
  return absl::InternalError("unknown flag type");
}

}  // namespace

// kvorum's own flags accept etcd's syntax first, and explain the errors that it only names.
StatusOr<std::string> Canonical(const FlagDefinition& flag, std::string_view before,
                                std::string_view text) {
  StatusOr<std::string> value = CanonicalInEtcd(flag, before, text);
  if (value.ok() || !IsOwnFlag(flag)) return value;
  if (flag.name.ends_with("-bytes")) return Decimal(ParseByteSize(text));
  std::string expected = "a whole number without a unit";
  if (flag.kind == Kind::kUint) expected = "a whole number without a sign or a unit";
  if (flag.kind == Kind::kBool) expected = "true or false";
  if (flag.kind == Kind::kChoice) expected = StrCat("one of ", flag.choices);
  if (flag.kind == Kind::kDuration) {
    expected = "a duration with the unit s, m or h, such as 168h for 7 days";
  }
  return absl::InvalidArgumentError(StrCat(value.status().message(), ": expected ", expected));
}

}  // namespace kvorum::flags
