#include "cmd/kvorumctl/client/environment.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <map>
#include <string_view>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "cmd/cli/printable.h"

namespace kvorum::ctl {
namespace {

constexpr std::string_view kVariablePrefix = "ETCDCTL_";
// These have a meaning for some release of etcdctl, but none here.
constexpr std::string_view kIgnoredVariables[] = {"ETCDCTL_API", "ETCDCTL_HEX", "ETCDCTL_WATCH_KEY",
                                                  "ETCDCTL_WATCH_RANGE_END"};

std::string VariableOf(const cli::FlagSpec& flag) {
  return StrCat(kVariablePrefix,
                absl::AsciiStrToUpper(absl::StrReplaceAll(flag.name, {{"-", "_"}})));
}

}  // namespace

StatusOr<cli::FlagValues> ApplyEnvironment(const cli::Invocation& invocation,
                                           const std::vector<std::string>& environment,
                                           std::ostream& warnings) {
  std::map<std::string, const cli::FlagSpec*> flags;
  for (const cli::FlagSpec* flag : cli::InheritedFlags(invocation.path)) {
    flags[VariableOf(*flag)] = flag;
  }
  cli::FlagValues values = invocation.flags;
  for (const std::string& entry : environment) {
    const size_t equals = entry.find('=');
    if (!entry.starts_with(kVariablePrefix) || equals == std::string::npos) continue;
    const std::string name = entry.substr(0, equals);
    const std::string value = entry.substr(equals + 1);
    const auto found = flags.find(name);
    if (found == flags.end()) {
      if (absl::c_linear_search(kIgnoredVariables, name)) continue;
      // The value may be a misplaced password, so it is not shown.
      warnings << "Warning: unrecognized environment variable " << cli::Printable(name) << "\n";
      continue;
    }
    const cli::FlagSpec& flag = *found->second;
    if (invocation.flags.changed(flag.name)) {
      return absl::InvalidArgumentError(
          StrCat("conflicting environment variable is shadowed by corresponding command-line flag "
                 "(either unset environment variable or disable flag): ",
                 name));
    }
    if (value.empty()) continue;
    RETURN_IF_ERROR(values.Set(flag, value),
                    StrCat("invalid value ", GoQuote(value), " for ", name));
  }
  return values;
}

}  // namespace kvorum::ctl
