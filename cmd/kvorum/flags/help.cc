#include "cmd/kvorum/flags/help.h"

#include <absl/strings/str_replace.h>

#include "base/build_info.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "server/version.h"

namespace kvorum::flags {
namespace {

// Returns Go's name for the CPU architecture.
std::string GoArch() {
#if defined(__x86_64__)
  return "amd64";
#elif defined(__aarch64__)
  return "arm64";
#else
  return "unknown";
#endif
}

// Returns the default. A duration loses its trailing zero units, as in "2h" for "2h0m0s".
std::string DefaultInHelp(const Flag& flag) {
  if (!flag.traits.etcd_default.empty()) return std::string(flag.traits.etcd_default);
  if (flag.field.key_type != KeyType::kNanoseconds) return flag.initial;
  return absl::StrReplaceAll(flag.initial, {{"h0m0s", "h"}, {"m0s", "m"}});
}

}  // namespace

std::string UsageText() {
  return R"(Usage:

  kvorum [flags]
    Start a server. The flags and environment variables are the same as etcd's.
    Example: kvorum --name m1 --data-dir /var/lib/kvorum/data --quota-backend-bytes 8GiB

  kvorum --config-file FILE
    Start a server with a YAML configuration file in etcd's format. Flags and variables are ignored.

  kvorum --check-config [flags]
    Validate the flags, variables, configuration file and certificates without starting a server.

  kvorum --preflight [flags]
    Also check etcd's data directory and peers, and print how this member can migrate to kvorum.

  kvorum --version
    Print kvorum's version and commit, and the etcd version that it is compatible with.

  kvorum -h | --help | help
    List the flags.

Each flag below has an environment variable: ETCD_LISTEN_CLIENT_URLS sets --listen-client-urls.

The variable GOMAXPROCS sets the number of CPUs to use, overriding the affinity mask and CPU quota.

)";
}

std::string FlagListText() {
  std::string text;
  std::string_view section;
  const FlagValues defaults;
  for (const Flag& flag : defaults.flags) {
    if (flag.section.empty()) continue;
    if (flag.section != section) {
      section = flag.section;
      text += "\n" + std::string(section) + ":\n";
    }
    text += "  --" + std::string(flag.name) + " '" + DefaultInHelp(flag) + "'\n    " +
            std::string(flag.help) + "\n";
    if (flag.traits.warn_if_changed) text += "    Has no effect in kvorum.\n";
  }
  return text + "\n";
}

std::string VersionText() {
  return std::string("etcd Version: ") + server::kServerVersion + "\nGit SHA: " + kKvorumCommit +
         " (this is kvorum)" + "\nGo Version: none (C++23)\nGo OS/Arch: linux/" + GoArch() +
         "\nkvorum Version: " + kKvorumVersion + "\n";
}

}  // namespace kvorum::flags
