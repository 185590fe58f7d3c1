#pragma once
// Parses the server's command line, environment and configuration file into a Config.
//
// A flag's value comes from the command line, or else from its ETCD_* variable, or else from its
// default, which an image or the cgroup may determine. With a configuration file, flags and ETCD_*
// variables are ignored. Every flag of etcd 3.4 to 3.7 is recognized. A flag that has no effect
// here causes a warning, and a flag that enables a removed feature is an error (removed_flags.h).
//
// Parsing can make the process exit before a server is created:
//   exit 2, plain text   an unknown flag or a malformed value; the usage follows the error
//   exit 1, a log line   conflicting values or an invalid file ("failed to verify flags"),
//                        or a flag that is set together with its variable
//   exit 1, plain text   an invalid URL in the file
//   exit 0               --help, --version
//
// The messages, their output streams and the order of the checks are etcd's
// (server/etcdmain/config.go, server/embed/config.go, pkg/flags).

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/log/log.h"
#include "base/log/log_setup.h"
#include "base/status.h"
#include "features/audit/options.h"
#include "features/backup/options.h"
#include "features/health/doubts.h"
#include "features/health/setting_report.h"
#include "features/join/options.h"
#include "features/leadership/options.h"
#include "features/prefix_quota/options.h"
#include "server/config.h"
#include "server/discovery/options.h"

namespace kvorum::flags {

// A log line that is held until the logger is configured.
struct LogLine {
  using Value = std::variant<std::string, std::vector<std::string>>;
  log::Level level = log::Level::kInfo;
  std::string message;
  std::vector<std::pair<std::string, Value>> fields;  // At most two.
};

// The settings that apply to the process or to a feature, and not to the member.
struct ProcessOptions {
  server::discovery::Options discovery;  // How to discover Config::initial_cluster.
  audit::Options audit;
  backup::Options backup;
  join::Options join;
  leadership::Options leadership;
  prefix_quota::Options prefix_quotas;
  bool profiles = false;  // --enable-pprof
  bool console = false;
  bool use_proxy_environment = false;
  bool expect_rollback = false;
  bool delay_version_upgrade = false;
};

// The ProcessOptions are valid if `config` is set.
struct Outcome : ProcessOptions {
  // If this is set, the server starts with it. Otherwise the process exits with `exit_code`.
  std::optional<server::Config> config;
  int exit_code = 0;
  std::string out;  // Text for stdout.
  std::string err;  // Text for stderr.
  // --check-config. It is not in the flag table, so no variable or configuration key can set it and
  // make a service exit successfully instead of serving.
  bool check_config = false;
  bool preflight = false;  // --preflight, which is such a flag too and also sets `check_config`.

  // Valid if `config` is set. Parse logs them, except with --preflight, whose report has them.
  health::Doubts doubts;
  health::SettingReport setting_report;  // Valid if `config` is set.

  // Parse logs `early_lines` with the default logger, as etcd does, and `lines` with the configured
  // one.
  std::vector<LogLine> early_lines;
  std::vector<LogLine> lines;
  // The logger for `lines`. If the log settings are invalid or were not reached, this is unset and
  // the lines go to stderr.
  std::optional<log::Setup> log;
};

// Has no side effects, apart from reading the configuration file. `args` includes the program name,
// and `environment` has entries of the form "NAME=value". `default_host` is the source address of
// the default route, or empty. `cgroup_memory_bytes` is the cgroup's memory limit, or 0.
Outcome ParseFlags(const std::vector<std::string>& args,
                   const std::vector<std::string>& environment,
                   const std::string& default_host = "", int64_t cgroup_memory_bytes = 0);

// Calls ParseFlags with this process's environment, installs the logger and writes the log lines.
// The caller must print `out` and `err`. With --check-config, the log outputs are checked but not
// opened, and only warnings and errors are logged, to stderr.
Outcome Parse(const std::vector<std::string>& args);

}  // namespace kvorum::flags
