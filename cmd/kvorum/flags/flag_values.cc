#include "cmd/kvorum/flags/flag_values.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/go/go_value.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/feature_gates.h"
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

// Returns the flags sorted by name, which is the order that Go uses.
std::vector<Flag*> FlagsByName(FlagValues* values) {
  std::vector<Flag*> flags;
  for (Flag& flag : values->flags) {
    if (!flag.name.empty()) flags.push_back(&flag);
  }
  std::ranges::sort(flags, {}, &Flag::name);
  return flags;
}

// kvorum's own flags explain the errors that etcd's syntax only names.
Status ExplainSyntaxError(const Field& field, const Status& error) {
  if (field.key_type == KeyType::kBytes) return error;
  std::string expected = "a whole number without a unit";
  if (field.key_type == KeyType::kUint64) expected = "a whole number without a sign or a unit";
  if (field.key_type == KeyType::kBoolean) expected = "true or false";
  if (!field.choices.empty()) expected = StrCat("one of ", field.choices);
  if (field.key_type == KeyType::kNanoseconds) {
    expected = "a duration with the unit s, m or h, such as 168h for 7 days";
  }
  return Invalid(StrCat(error.message(), ": expected ", expected));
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

std::string EnvironmentName(std::string_view flag) {
  std::string name(kPrefix);
  for (const char c : flag) name += c == '-' ? '_' : absl::ascii_toupper(c);
  return name;
}

Status Flag::Set(std::string_view text) {
  std::string before = field.Text();
  if (const Status status = field.Parse(text); !status.ok()) {
    return IsOwn() ? ExplainSyntaxError(field, status) : status;
  }
  if (is_set && !before.empty() && before != field.Text()) replaced.push_back(std::move(before));
  is_set = true;
  return absl::OkStatus();
}

Status OldFlag::Set(std::string_view text) {
  if (gate.empty()) {
    RETURN_IF_ERROR(successor->Set(text));
  } else {
    ASSIGN_OR_RETURN(const bool on, ParseGoBool(text));
    RETURN_IF_ERROR(successor->Set(StrCat(gate, on ? "=true" : "=false")));
  }
  is_set = true;
  return absl::OkStatus();
}

FlagValues::FlagValues() {
  for (const FlagDefinition& row : FlagTable(*this)) flags.push_back({row, row.field.Text()});
  for (Flag& flag : flags) {
    if (!flag.traits.was_experimental) continue;
    old_flags.push_back({StrCat("experimental-", flag.name), &flag});
  }
  for (const FeatureGate& gate : AllFeatureGates()) {
    if (gate.old_flag.empty()) continue;
    old_flags.push_back({std::string(gate.old_flag), &MutableFlagOf(&feature_gates), gate.name});
  }
  std::ranges::sort(old_flags, {}, &OldFlag::name);
}

const Flag* FlagValues::Find(std::string_view name) const {
  const auto flag = std::ranges::find(flags, name, &Flag::name);
  return name.empty() || flag == flags.end() ? nullptr : &*flag;
}

Status RequireDefault(const Flag& flag, std::string_view needed) {
  if (flag.IsDefault()) return absl::OkStatus();
  return Invalid(StrCat("--", flag.name, " requires ", needed));
}

Status RequireDefaultsWithout(const FlagValues& values, const Flag& needed, const Flag* exempt) {
  for (const Flag& flag : values.flags) {
    if (flag.section != needed.section || &flag == exempt) continue;
    RETURN_IF_ERROR(RequireDefault(flag, StrCat("--", needed.name)));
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
  const auto read = [&](auto& flag, Secret secret) {
    const std::string name = EnvironmentName(flag.name);
    if (flag.is_set) {
      flags_given.insert(name);
      return;
    }
    const auto it = by_name.find(name);
    if (it == by_name.end() || it->second.empty()) return;
    used.insert(name);
    const Status status = flag.Set(it->second);
    if (status.ok()) {
      result.lines.push_back(
          {log::Level::kInfo,
           "recognized and used environment variable",
           {{"variable-name", name}, {"variable-value", WithoutPassword(secret, it->second)}}});
    } else {
      result.status = absl::InvalidArgumentError("invalid value " + GoQuote(it->second) + " for " +
                                                 name + ": " + std::string(status.message()));
    }
  };
  for (Flag* flag : FlagsByName(values)) read(*flag, flag->traits.secret);
  for (OldFlag& flag : values->old_flags) {
    // A variable with an old name does not override a value that was set under the new name.
    const bool overridden = !flag.is_set && flag.gate.empty() && flag.successor->is_set;
    if (!overridden) read(flag, flag.successor->traits.secret);
  }
  CheckUnused(environment, used, flags_given, &result);
  return result;
}

Status ReadImageDefaults(const std::vector<std::string>& environment, FlagValues* values) {
  for (Flag& flag : values->flags) {
    if (!flag.traits.image_default || flag.is_set) continue;
    const std::string wanted =
        "KVORUM_DEFAULT_" + EnvironmentName(flag.name).substr(kPrefix.size());
    for (const std::string& entry : environment) {
      const auto [name, value] = Split(entry);
      if (name != wanted || value.empty()) continue;
      RETURN_IF_ERROR(flag.field.Parse(value),
                      StrCat("invalid value ", GoQuote(value), " for ", name));
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::flags
