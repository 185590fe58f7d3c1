#include "cmd/kvorum/flags/flag_values.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/go/go_value.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/passwords.h"
#include "cmd/kvorum/flags/removed_flags.h"

namespace kvorum::flags {
namespace {

constexpr std::string_view kPrefix = "ETCD_";

struct Variable {
  std::string_view name;
  std::string_view value;
};

Variable Split(std::string_view entry) {
  const size_t equals = entry.find('=');
  if (equals == std::string_view::npos) return {.name = entry};
  return {entry.substr(0, equals), entry.substr(equals + 1)};
}

// Returns the flags sorted by name, which is the order that Go uses, followed by the old flags.
std::vector<const FlagDefinition*> FlagsByName() {
  std::vector<const FlagDefinition*> flags;
  for (const FlagDefinition& flag : AllFlags()) flags.push_back(&flag);
  std::sort(flags.begin(), flags.end(), [](auto* a, auto* b) { return a->name < b->name; });
  for (const FlagDefinition& flag : OldFlags()) flags.push_back(&flag);
  return flags;
}

LogLine Line(log::Level level, std::string message, std::string_view key, std::string_view value) {
  return {level, std::move(message), {{std::string(key), std::string(value)}}};
}

// Adds a warning if the variable tries to enable a removed feature.
void WarnOfRemovedFeature(const Variable& variable, std::vector<LogLine>* lines) {
  for (const RemovedFlag& flag : RemovedFlags()) {
    if (variable.value.empty() || variable.name != EnvironmentName(flag.name)) continue;
    if (CheckRemovedFlag(flag, variable.value).ok()) continue;
    lines->push_back(IgnoredSettingWarning(flag, variable.name));
  }
}

// Checks the unused variables. An unknown ETCD_* variable causes a warning, and one whose flag is
// also set is fatal.
void CheckUnused(const std::vector<std::string>& environment, const std::set<std::string>& used,
                 const std::set<std::string>& flags_given, EnvironmentResult* result) {
  for (const std::string& entry : environment) {
    const std::string name(Split(entry).name);
    if (used.contains(name)) continue;
    if (flags_given.contains(name)) {
      result->shadowed = true;
      result->lines.push_back(
          Line(log::Level::kFatal,
               "conflicting environment variable is shadowed by corresponding command-line flag "
               "(either unset environment variable or disable flag))",
               "environment-variable", name));
      return;
    }
    if (entry.starts_with(kPrefix)) {
      result->lines.push_back(Line(log::Level::kWarn, "unrecognized environment variable",
                                   "environment-variable", VariableWithoutPassword(entry)));
      WarnOfRemovedFeature(Split(entry), &result->lines);
    }
  }
}

}  // namespace

FlagValues::FlagValues() {
  for (const FlagDefinition& flag : AllFlags()) {
    StatusOr<std::string> value = std::string(flag.initial);
    // Only durations need canonicalizing. Other defaults, such as "" or "*" for URLs, stay as is.
    if (flag.kind == Kind::kDuration) value = Canonical(flag, "", flag.initial);
    CHECK(value.ok()) << flag.name;
    values_[flag.name] = *std::move(value);
  }
  for (const std::string_view setting :
       {kClientCertAllowedCn, kDiscoveryServerName, kDiscoveryAuthToken}) {
    values_[setting] = "";
  }
}

Status FlagValues::Set(const FlagDefinition& flag, std::string_view text) {
  if (flag.kind == Kind::kRenamed) {
    RETURN_IF_ERROR(Set(FindFlag(flag.choices), text));
  } else if (flag.kind == Kind::kFeature) {
    ASSIGN_OR_RETURN(const bool on, ParseGoBool(text));
    const std::string gate = StrCat(flag.choices, on ? "=true" : "=false");
    RETURN_IF_ERROR(Set(FindFlag("feature-gates"), gate));
  } else {
    std::string& value = values_[flag.name];
    ASSIGN_OR_RETURN(std::string canonical, Canonical(flag, value, text));
    if (IsSet(flag.name) && !value.empty() && value != canonical) {
      replaced_.emplace_back(flag.name, value);
    }
    value = std::move(canonical);
  }
  set_.insert(flag.name);
  return absl::OkStatus();
}

void FlagValues::Put(std::string_view flag, std::string value) {
  const auto it = values_.find(flag);
  it->second = std::move(value);
  set_.insert(it->first);
}

void FlagValues::PutList(std::string_view flag, std::vector<std::string> elements) {
  Put(flag, absl::StrJoin(elements, ","));
  lists_[values_.find(flag)->first] = std::move(elements);
}

int64_t FlagValues::Int(std::string_view flag) const { return *ParseGoInt(Text(flag)); }

uint64_t FlagValues::Uint(std::string_view flag) const { return *ParseGoUint(Text(flag)); }

std::vector<std::string> FlagValues::List(std::string_view flag) const {
  if (const auto it = lists_.find(flag); it != lists_.end()) return it->second;
  if (Text(flag).empty()) return {};
  return absl::StrSplit(Text(flag), ',');
}

Status RequireDefaults(const FlagValues& values, std::string_view prefix, std::string_view needed) {
  const FlagValues defaults;
  for (const FlagDefinition& flag : AllFlags()) {
    if (flag.name.starts_with(prefix) && values.Text(flag.name) != defaults.Text(flag.name)) {
      return Invalid(StrCat("--", flag.name, " requires ", needed));
    }
  }
  return absl::OkStatus();
}

EnvironmentResult ReadEnvironment(const std::vector<std::string>& all, FlagValues* values) {
  EnvironmentResult result;
  std::vector<std::string> environment;
  std::map<std::string, std::string, std::less<>> by_name;
  for (const std::string& entry : all) {
    const auto [name, value] = Split(entry);
    if (name == "ETCD_VERSION" && !value.empty()) {
      result.lines.push_back({log::Level::kWarn,
                              "cannot set special environment variable",
                              {{"key", std::string(name)}, {"value", std::string(value)}}});
      continue;
    }
    environment.push_back(entry);
    by_name.emplace(name, value);
  }

  std::set<std::string> used;
  std::set<std::string> flags_given;
  for (const FlagDefinition* flag : FlagsByName()) {
    const std::string name = EnvironmentName(flag->name);
    if (values->IsSet(flag->name)) {
      flags_given.insert(name);
      continue;
    }
    // A variable with an old name does not override a value that was set under the new name.
    if (flag->kind == Kind::kRenamed && values->IsSet(flag->choices)) continue;
    const auto it = by_name.find(name);
    if (it == by_name.end() || it->second.empty()) continue;
    used.insert(name);
    const Status status = values->Set(*flag, it->second);
    if (status.ok()) {
      result.lines.push_back(
          {log::Level::kInfo,
           "recognized and used environment variable",
           {{"variable-name", name}, {"variable-value", WithoutPassword(flag->name, it->second)}}});
    } else {
      result.status = absl::InvalidArgumentError("invalid value " + GoQuote(it->second) + " for " +
                                                 name + ": " + std::string(status.message()));
    }
  }
  CheckUnused(environment, used, flags_given, &result);
  return result;
}

}  // namespace kvorum::flags
