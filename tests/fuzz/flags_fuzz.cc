// Fuzzes the command line parser. Each input line is an argument, except that a line that starts
// with ETCD_ and contains `=` is an environment variable.
#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <string>
#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/flags.h"
#include "tests/fuzz/target.h"

namespace kvorum::flags::flags_fuzz {

KVORUM_FUZZ(flags, bytes) {
  std::vector<std::string> args = {"kvorum"};
  std::vector<std::string> environment;
  for (const absl::string_view word : absl::StrSplit(ToAbsl(bytes), '\n')) {
    // Skips --config-file, which would read an arbitrary file.
    const std::string lower = absl::AsciiStrToLower(word);
    if (absl::StrContains(lower, "config-file") || absl::StrContains(lower, "config_file")) return;
    if (absl::StartsWith(word, "ETCD_")) {
      environment.emplace_back(word);
    } else {
      args.emplace_back(word);
    }
  }
  const Outcome outcome = ParseFlags(args, environment);
  CHECK(outcome.config.has_value() || outcome.exit_code != 0 || !outcome.out.empty());
}

}  // namespace kvorum::flags::flags_fuzz
