#pragma once
// FlagValues: the value of every flag, collected from the command line, the environment or a
// configuration file. Code reads a value from its typed field, and identifies a flag by the address
// of that field.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/status.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/flag_table.h"
#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

// Returns the error for an invalid flag value.
inline Status Invalid(const std::string& text) { return absl::InvalidArgumentError(text); }

// Returns the flag's variable, such as "ETCD_LISTEN_CLIENT_URLS" for "listen-client-urls".
std::string EnvironmentName(std::string_view flag);

// A row of the table, and the record of how its field was set.
struct Flag : FlagDefinition {
  // Like Field::Parse, but also keeps that record.
  Status Set(std::string_view text);
  bool IsDefault() const { return field.Text() == initial; }

  std::string initial;  // The default, in canonical form.
  bool is_set = false;  // True if the flag was set on the command line, by a variable or in a file.
  Strings replaced;     // The values that a repetition has replaced, with "" for an unknown value.
};

// A flag that etcd 3.6 accepts and 3.7 rejects.
struct OldFlag {
  Status Set(std::string_view text);
  KeyType key_type() const { return gate.empty() ? successor->field.key_type : KeyType::kBoolean; }

  std::string name;
  Flag* successor = nullptr;
  std::string_view gate;  // If not empty, the flag is a boolean that sets this feature gate.
  bool is_set = false;
};

struct FlagValues : Settings {
  // Initializes every flag to its default.
  FlagValues();
  FlagValues(const FlagValues&) = delete;
  FlagValues& operator=(const FlagValues&) = delete;

  // Returns the flag of a field. REQUIRES: `field` is in this object and has a row in the table.
  template <typename T>
  const Flag& FlagOf(const T* field) const {
    const Field::Pointer pointer = const_cast<T*>(field);
    const auto flag =
        std::ranges::find_if(flags, [&](const Flag& f) { return f.field.pointer == pointer; });
    CHECK(flag != flags.end());
    return *flag;
  }
  template <typename T>
  Flag& MutableFlagOf(T* field) {
    return const_cast<Flag&>(FlagOf(field));
  }
  // Returns the flag that a user has named, or null if there is none.
  const Flag* Find(std::string_view name) const;

  std::vector<Flag> flags;         // In the order of the table.
  std::vector<OldFlag> old_flags;  // Sorted by name.
};

// Returns the error that `flag` requires `needed`, unless the flag has its default. The default
// itself is accepted, because templates often spell it out.
Status RequireDefault(const Flag& flag, std::string_view needed);
// Applies RequireDefault to all flags in the --help section of `needed`, except `exempt`.
Status RequireDefaultsWithout(const FlagValues& values, const Flag& needed,
                              const Flag* exempt = nullptr);

// Returns an error if a number or duration is negative.
template <typename T>
Status RequireNonNegative(const FlagValues& values, const T* field) {
  if (*field >= T(0)) return absl::OkStatus();
  const Flag& flag = values.FlagOf(field);
  return Invalid(StrCat("--", flag.name, " must be >=0 (set to ", flag.field.Text(), ")"));
}

// The result of ReadEnvironment.
struct EnvironmentResult {
  Status status;  // Not OK if a variable has an invalid value.
  // True if both a flag and its variable are set. That is fatal, and the last of `lines` reports
  // it.
  bool shadowed = false;
  std::vector<LogLine> lines;
};

// Sets every flag that is not set yet from its ETCD_* variable. Empty variables are ignored.
EnvironmentResult ReadEnvironment(const std::vector<std::string>& environment, FlagValues* values);

// Gives each flag with the trait `image_default` that is not set the value of its KVORUM_DEFAULT_*
// variable. An image cannot use ETCD_* for that, because a user's flag beside it is fatal, and a
// configuration file disables it. The flag still counts as not set.
Status ReadImageDefaults(const std::vector<std::string>& environment, FlagValues* values);

// Checks the values for consistency. Returns the first error, in the order of etcd's checks.
Status Validate(const FlagValues& values);

}  // namespace kvorum::flags
