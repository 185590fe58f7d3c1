#pragma once
// The command line and the environment of the server, made into a Config.
//
// A flag beats its ETCD_* variable, which beats the default; with a configuration file both are
// ignored. Every flag of etcd 3.4 to 3.7 is known. A flag that has no effect here gets a warning,
// and a flag that enables a removed feature is an error (removed_flags.h).
//
// A start can end like this, before any server exists:
//   exit 2, plain text   syntax: unknown flag, bad value; the text, then the usage
//   exit 1, a log line   values that contradict each other, a bad file:
//                        "failed to verify flags"; a variable beside its flag
//   exit 1, plain text   a bad URL in the file
//   exit 0               --help, --version
//
// Texts, their streams and the order of checks are etcd's (server/etcdmain/config.go,
// server/embed/config.go, pkg/flags).

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/log.h"
#include "base/log_setup.h"
#include "base/status.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum::server::flags {

inline constexpr char kKvorumVersion[] = "0.1.0";

// A log line to be written when the logger is ready.
struct LogLine {
  using Value = std::variant<std::string, std::vector<std::string>>;
  log::Level level = log::Level::kInfo;
  std::string message;
  std::vector<std::pair<std::string, Value>> fields;  // at most two
};

struct Outcome {
  // Set: start with it. Else end with exit_code.
  std::optional<Config> config;
  discovery::Options discovery;  // beside a config: how to find config->initial_cluster
  int exit_code = 0;
  std::string out;  // for stdout
  std::string err;  // for stderr
  // --enable-pprof. Profiles are of the process, not of the member that `config` is for.
  bool profiles = false;

  // Lines that Parse has logged already: with etcd's initial logger, then with the configured one.
  std::vector<LogLine> early_lines;
  std::vector<LogLine> lines;
  // Where `lines` go; not set when the settings were never looked at or are bad: then to stderr.
  std::optional<log::Setup> log;
};

// Pure, but for reading the configuration file. `args` with the program's name, `environment` as
// "NAME=value", `default_host` the address of this machine's default route or empty.
Outcome ParseFlags(const std::vector<std::string>& args,
                   const std::vector<std::string>& environment,
                   const std::string& default_host = "");

// The same for this process: reads its environment, sets up its logger, writes the log lines. out
// and err are left to the caller.
Outcome Parse(const std::vector<std::string>& args);

}  // namespace kvorum::server::flags
