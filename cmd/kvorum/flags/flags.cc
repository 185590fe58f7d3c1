#include "cmd/kvorum/flags/flags.h"

#include <unistd.h>

#include "base/go/go_value.h"
#include "base/strings.h"
#include "base/threads/cgroup_quota.h"
#include "cmd/kvorum/flags/config_file.h"
#include "cmd/kvorum/flags/container_doubts.h"
#include "cmd/kvorum/flags/default_host.h"
#include "cmd/kvorum/flags/derived_memory_limit.h"
#include "cmd/kvorum/flags/doubt_rules.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "cmd/kvorum/flags/help.h"
#include "cmd/kvorum/flags/log_flags.h"
#include "cmd/kvorum/flags/make_config.h"
#include "cmd/kvorum/flags/passwords.h"
#include "cmd/kvorum/flags/removed_flags.h"
#include "cmd/kvorum/flags/syntax/go_flag.h"
#include "cmd/kvorum/flags/syntax/stray_text.h"

namespace kvorum::flags {
namespace {

constexpr int kExitFailure = 1;
constexpr int kExitSyntax = 2;

LogLine RunningLine(const std::vector<std::string>& args) {
  return {log::Level::kInfo, "Running: ", {{"args", WithoutPasswords(args)}}};
}

Outcome Refuse(Outcome outcome, const std::vector<std::string>& args, const Status& status) {
  const std::string error(status.message());
  outcome.exit_code = kExitFailure;
  outcome.lines.push_back(RunningLine(args));
  outcome.lines.push_back({log::Level::kWarn, "failed to verify flags", {{"error", error}}});
  return outcome;
}

// The properties of the host on which defaults depend. See ParseFlags.
struct HostFacts {
  std::string default_host;
  int64_t cgroup_memory_bytes = 0;
};

// The flags that request a check instead of a server.
struct CheckFlags {
  bool config = false;
  bool preflight = false;
};

GoFlagSet::Result ReadCommandLine(const std::vector<std::string>& args, FlagValues* values,
                                  std::vector<LogLine>* warnings, CheckFlags* checks) {
  GoFlagSet set;
  const auto add_check = [&set](std::string_view name, bool* requested) {
    set.Add(name, /*is_bool=*/true, [requested](std::string_view text) -> Status {
      ASSIGN_OR_RETURN(*requested, ParseGoBool(text));
      return absl::OkStatus();
    });
  };
  add_check("check-config", &checks->config);
  add_check("preflight", &checks->preflight);
  for (Flag& flag : values->flags) {
    if (flag.name.empty()) continue;
    set.Add(flag.name, flag.field.key_type == KeyType::kBoolean,
            [&flag](std::string_view text) { return flag.Set(text); });
  }
  for (OldFlag& flag : values->old_flags) {
    set.Add(flag.name, flag.key_type() == KeyType::kBoolean,
            [&flag](std::string_view text) { return flag.Set(text); });
  }
  for (const RemovedFlag& flag : RemovedFlags()) {
    set.Add(flag.name, flag.is_bool, [&flag, warnings](std::string_view text) {
      const Status status = CheckRemovedFlag(flag, text);
      if (status.ok()) warnings->push_back(IgnoredSettingWarning(flag, StrCat("--", flag.name)));
      return status;
    });
  }
  return set.Parse({args.begin() + 1, args.end()});
}

std::string ConfigFilePath(const FlagValues& values, const std::vector<std::string>& environment) {
  if (!values.config_file.empty()) return values.config_file;
  constexpr std::string_view kVariable = "ETCD_CONFIG_FILE=";
  for (const std::string& entry : environment) {
    if (entry.starts_with(kVariable)) return entry.substr(kVariable.size());
  }
  return "";
}

// Completes `values`, runs the checks that apply to both files and flags, and builds the Config.
Outcome Conclude(Outcome outcome, FlagValues& values, const std::vector<std::string>& args,
                 const std::vector<std::string>& environment, const HostFacts& host) {
  if (const Status status = ReadImageDefaults(environment, &values); !status.ok()) {
    return Refuse(std::move(outcome), args, status);
  }
  if (const Status status = ValidateLogging(values); !status.ok()) {
    return Refuse(std::move(outcome), args, status);
  }
  if (!log::ParseLevel(LogLevel(values)).ok()) {
    // etcd panics here, which prints plain text.
    outcome.exit_code = kExitSyntax;
    outcome.err = "panic: unrecognized level: " + GoQuote(values.config.log_level) + "\n";
    return outcome;
  }
  outcome.log = LogSetup(values);
  if (const Status status = Validate(values); !status.ok()) {
    return Refuse(std::move(outcome), args, status);
  }
  DeriveMemoryLimit(host.cgroup_memory_bytes, &values, &outcome.lines);
  const Settings settings = Resolve(values, &outcome.lines);
  outcome.config = settings.config;
  static_cast<ProcessOptions&>(outcome) = settings;
  outcome.setting_report = ReportSettings(values, settings);
  DoubtValues(values, &outcome.doubts);
  DoubtVariableNames(environment, values, &outcome.doubts);
  outcome.lines.push_back(RunningLine(args));
  DeriveDefaults(host.default_host, &*outcome.config, &outcome.lines);
  return outcome;
}

// Flags and variables are ignored, except for the peer connection timeouts. Those have no key in
// the file, and etcd still reads them from the command line.
Outcome StartFromFile(const std::string& path, FlagValues* flags,
                      const std::vector<std::string>& args,
                      const std::vector<std::string>& environment, const HostFacts& host) {
  FlagValues values;
  values.raft_read_timeout = flags->raft_read_timeout;
  values.raft_write_timeout = flags->raft_write_timeout;
  ConfigFileResult file = ReadConfigFile(path, &values);
  Outcome outcome;
  if (!file.status.ok()) return Refuse(std::move(outcome), args, file.status);
  if (!file.last_words.empty()) {
    outcome.exit_code = kExitFailure;
    outcome.err = std::move(file.last_words);
    return outcome;
  }
  outcome.lines = std::move(file.lines);
  outcome = Conclude(std::move(outcome), values, args, environment, host);
  if (!outcome.config) {
    outcome.log.reset();  // etcd reports an invalid file with its default logger.
    return outcome;
  }
  DoubtSettingsBesideFile(flags, environment, values, &outcome.doubts);
  outcome.lines.insert(
      outcome.lines.begin(),
      {log::Level::kInfo,
       "loaded server configuration, other configuration command line flags and environment "
       "variables will be ignored if provided",
       {{"path", path}}});
  return outcome;
}

// Supports at most two fields, because log::Write needs a field list of fixed length.
void WriteLine(const LogLine& line) {
  const auto field = [&line](size_t i) {
    const auto& [key, value] = line.fields[i];
    const auto* text = std::get_if<std::string>(&value);
    return text != nullptr ? log::Field(key, *text)
                           : log::Field(key, std::get<std::vector<std::string>>(value));
  };
  switch (line.fields.size()) {
    case 0:
      return log::Write(line.level, line.message, {});
    case 1:
      return log::Write(line.level, line.message, {field(0)});
    default:
      return log::Write(line.level, line.message, {field(0), field(1)});
  }
}

Outcome ReadAllSettings(const std::vector<std::string>& args,
                        const std::vector<std::string>& environment, const HostFacts& host,
                        CheckFlags* checks) {
  Outcome outcome;
  if (args.size() > 1 && (args[1] == "gateway" || args[1] == "grpc-proxy")) {
    outcome.exit_code = kExitFailure;
    outcome.err = "the command " + args[1] + " is not supported by this version of kvorum\n";
    return outcome;
  }
  FlagValues values;
  std::vector<LogLine> warnings;
  const GoFlagSet::Result read = ReadCommandLine(args, &values, &warnings, checks);
  const bool help = read.help || (args.size() > 1 && args[1] == "help");
  if (help || !read.error.empty()) {
    // Help that was requested goes entirely to stdout, so that it can be piped.
    if (help) {
      outcome.out = UsageText() + FlagListText();
    } else {
      outcome.err = read.error + "\n" + UsageText();
      outcome.exit_code = kExitSyntax;
    }
    return outcome;
  }
  if (!read.words.empty()) {
    return Refuse(std::move(outcome), args,
                  absl::InvalidArgumentError(GoQuote(read.words[0]) + " is not a valid flag"));
  }
  if (values.version) {
    outcome.out = VersionText();
    return outcome;
  }
  if (const std::string path = ConfigFilePath(values, environment); !path.empty()) {
    return StartFromFile(path, &values, args, environment, host);
  }

  EnvironmentResult variables = ReadEnvironment(environment, &values);
  outcome.early_lines = std::move(variables.lines);
  if (variables.shadowed) {
    outcome.exit_code = kExitFailure;
    return outcome;
  }
  if (!variables.status.ok()) return Refuse(std::move(outcome), args, variables.status);
  outcome.lines = std::move(warnings);
  return Conclude(std::move(outcome), values, args, environment, host);
}

}  // namespace

Outcome ParseFlags(const std::vector<std::string>& args,
                   const std::vector<std::string>& environment, const std::string& default_host,
                   int64_t cgroup_memory_bytes) {
  CheckFlags checks;
  Outcome outcome =
      ReadAllSettings(args, environment, {default_host, cgroup_memory_bytes}, &checks);
  outcome.check_config = checks.config || checks.preflight;
  outcome.preflight = checks.preflight;
  return outcome;
}

Outcome Parse(const std::vector<std::string>& args) {
  std::vector<std::string> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.emplace_back(*entry);
  Outcome outcome =
      ParseFlags(args, environment, DefaultRouteHost(), ReadCgroupMemoryLimit().value_or(0));
  if (outcome.config) DoubtContainerFiles(ReadContainerMounts(), &outcome);
  // Install the non-blocking logger first, so that an unread stderr cannot block startup.
  const bool check = outcome.check_config;
  const log::Setup for_check = {.level = log::Level::kWarn, .format = log::LineFormat::kConsole};
  Status status = log::Install(check ? for_check : log::Setup());
  const auto write = [check](const std::vector<LogLine>& lines) {
    for (const LogLine& line : lines) {
      if (!check || log::Enabled(line.level)) WriteLine(line);
    }
  };
  write(outcome.early_lines);
  if (outcome.log) {
    // This comes first, because a log file may be in the data directory, and would create it.
    if (outcome.config) status.Update(CheckNewDirectoryNames(*outcome.config));
    if (status.ok()) status = check ? log::CheckOutputs(*outcome.log) : log::Install(*outcome.log);
    if (!status.ok()) {
      outcome.config.reset();
      outcome.lines.clear();
      outcome = Refuse(std::move(outcome), args, status);
    }
  }
  write(outcome.lines);
  for (const health::Doubt& doubt : outcome.doubts) {
    if (!outcome.preflight) LOG_WARN("a setting is doubtful", {"reason", doubt.text});
  }
  if (!outcome.config) log::Flush();  // The log must precede the caller's output.
  return outcome;
}

}  // namespace kvorum::flags
