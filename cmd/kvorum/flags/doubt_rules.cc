#include "cmd/kvorum/flags/doubt_rules.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/go/go_duration.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/audit_options.h"
#include "cmd/kvorum/flags/byte_size.h"
#include "cmd/kvorum/flags/prefix_quota_flag.h"
#include "features/audit/destination.h"

namespace kvorum::flags {
namespace {

constexpr std::string_view kWrongSeparators = " \t\r\n;|";
constexpr std::string_view kProtections[] = {
    "audit-log",  "audit-log-read-prefixes", "audit-log-strict",   "backup-key-file",
    "backup-url", "cluster-exists",          "memory-limit-bytes", "prefix-quota"};

bool IsProtection(std::string_view flag) { return absl::c_linear_search(kProtections, flag); }

void AddDoubt(std::string_view flag, std::string_view text, bool ineffective,
              health::Doubts* doubts) {
  doubts->push_back(
      {.flag = std::string(flag), .text = StrCat("--", flag, text), .ineffective = ineffective});
}

// Returns true if `prefix` continues after a complete entry, as in "/a/=1GB /b/".
bool ContainsQuotaEntry(std::string_view prefix) {
  for (size_t equals = prefix.find('='); equals != std::string_view::npos;
       equals = prefix.find('=', equals + 1)) {
    const std::string_view rest = prefix.substr(equals + 1);
    const size_t end = rest.find_first_of(kWrongSeparators, 1);
    if (end == std::string_view::npos) return false;
    // The unit may be missing or ambiguous.
    const std::string_view size = rest.substr(0, end);
    if (ParseByteSize(size).ok() || ParseByteSize(StrCat(size, "B")).ok()) return true;
  }
  return false;
}

// Returns true if `prefix` continues with another path, as in "/a/ /b/" and "a/;b/".
bool ContainsSecondPrefix(std::string_view prefix) {
  const size_t at = prefix.find_first_of(kWrongSeparators);
  if (at == std::string_view::npos) return false;
  const size_t next = prefix.find_first_not_of(kWrongSeparators, at);
  if (at == 0 || next == std::string_view::npos) return false;
  return prefix[at] != ' ' || prefix[at - 1] == '/' || prefix[next] == '/' || prefix[next] == '-';
}

// Brackets that close inside the prefix, as in "{tenant}/", are taken as a part of its name.
bool BeginsWithListSyntax(std::string_view prefix) {
  if (prefix.find_first_of("[{") == 0) return prefix.find_first_of("]}") >= prefix.size() - 1;
  return prefix.find_first_of("\"'") == 0 || prefix.starts_with("- ");
}

// `is_list` says whether the prefix appears to contain several entries.
void DoubtPrefix(std::string_view flag, const std::string& prefix, bool is_list,
                 health::Doubts* doubts) {
  std::string_view cause;
  if (is_list) {
    cause = "Separate the entries with commas.";
  } else if (prefix.find('*') != std::string::npos || prefix.starts_with('^')) {
    cause = "Prefixes have no wildcards or patterns.";
  } else if (BeginsWithListSyntax(prefix)) {
    cause = "Quotes, brackets and list markers are part of the prefix.";
  } else if (prefix.find("${") != std::string::npos || prefix.find("$(") != std::string::npos) {
    cause = "kvorum does not expand variables.";
  } else {
    return;
  }
  AddDoubt(flag,
           StrCat(" has the single prefix ", GoQuote(prefix.substr(0, 256)),
                  ", which probably matches no key. ", cause),
           IsProtection(flag), doubts);
}

void DoubtPrefixLists(const FlagValues& values, health::Doubts* doubts) {
  const StatusOr<prefix_quota::Quotas> quotas = ParsePrefixQuotas(values.Text("prefix-quota"));
  for (const prefix_quota::Quota& quota : *quotas) {
    DoubtPrefix("prefix-quota", quota.prefix, ContainsQuotaEntry(quota.prefix), doubts);
  }
  for (const char* flag : {"audit-log-exclude-prefixes", "audit-log-read-prefixes"}) {
    for (const std::string& prefix : values.List(flag)) {
      DoubtPrefix(flag, prefix, ContainsSecondPrefix(prefix), doubts);
    }
  }
  for (const std::string& prefix : values.List("audit-log-read-prefixes")) {
    for (const std::string& excluded : values.List("audit-log-exclude-prefixes")) {
      if (!prefix.starts_with(excluded)) continue;
      AddDoubt("audit-log-read-prefixes",
               StrCat(" has no effect on ", GoQuote(prefix.substr(0, 256)),
                      ", because --audit-log-exclude-prefixes covers it."),
               /*ineffective=*/true, doubts);
      break;
    }
  }
}

bool LeadsToDevNull(int fd) {
  struct stat stream = {};
  struct stat null = {};
  return fstat(fd, &stream) == 0 && stat("/dev/null", &null) == 0 && S_ISCHR(stream.st_mode) &&
         stream.st_rdev == null.st_rdev;
}

void DoubtAuditStream(const FlagValues& values, int fd, health::Doubts* doubts) {
  if (LeadsToDevNull(fd)) {
    AddDoubt("audit-log", " names a stream that leads to /dev/null, so all records are discarded.",
             /*ineffective=*/true, doubts);
  }
  for (const char* flag : {"audit-log-max-bytes", "audit-log-max-files"}) {
    if (values.Text(flag) == FindFlag(flag).initial) continue;
    AddDoubt(flag, " has no effect, because --audit-log names a stream.", false, doubts);
  }
}

// Returns why `path` was probably not meant as the name of one local file, or else "".
std::string_view DoubtAboutFileName(const std::string& path) {
  static constexpr std::string_view kWords[] = {
      "0",    "1",   "console", "default", "false",  "journal", "journald",        "no",   "none",
      "null", "off", "on",      "stderr",  "stdout", "syslog",  "systemd/journal", "true", "yes"};
  const std::string lower = absl::AsciiStrToLower(path);
  if (absl::c_linear_search(kWords, std::string_view(lower)) || path.find(':') < path.find('/')) {
    return "The value is a path or /dev/stdout, and an empty value turns the log off.";
  }
  if (path.starts_with('~') || path.find('$') != std::string::npos) {
    return "kvorum expands neither ~ nor variables.";
  }
  if (path.find_first_of("\"'[ ") == 0 || absl::ascii_isspace(path.back())) {
    return "Quotes, brackets and whitespace are part of the name.";
  }
  if (path.find_first_of(",;\n") != std::string::npos || absl::StrContains(path, " /")) {
    return "The log has only one destination.";
  }
  return "";
}

void DoubtDestinations(const FlagValues& values, health::Doubts* doubts) {
  const std::string& path = values.Text("audit-log");
  if (const std::optional<int> fd = audit::AuditStreamOf(path)) {
    DoubtAuditStream(values, *fd, doubts);
  } else if (const std::string_view cause = path.empty() ? "" : DoubtAboutFileName(path);
             !cause.empty()) {
    AddDoubt("audit-log", StrCat(" writes to a local file named ", GoQuote(path), ". ", cause),
             /*ineffective=*/BeginsWithUrlScheme(path), doubts);
  }
  // The URL is not quoted, because it may contain credentials.
  const std::string url = values.Text("backup-url").substr(0, values.Text("backup-url").find('?'));
  if (url.find("://", url.find(':') + 1) != std::string::npos) {
    AddDoubt("backup-url",
             " appears to list several URLs, but is read as one. A backup has one destination.",
             /*ineffective=*/true, doubts);
  } else if (!url.empty() &&
             (url.find('$') != std::string::npos || absl::ascii_isspace(url.back()))) {
    AddDoubt("backup-url",
             " contains a variable or ends with whitespace, which becomes part of the path.", false,
             doubts);
  }
}

// Returns true if the list in effect lacks a prefix that the `replaced` value has.
bool DropsPrefix(const FlagValues& values, std::string_view flag, const std::string& replaced) {
  const auto prefixes_of = [flag](const FlagValues& source) {
    if (flag != "prefix-quota") return source.List(flag);
    std::vector<std::string> prefixes;
    for (const prefix_quota::Quota& quota :
         ParsePrefixQuotas(source.Text(flag)).value_or(prefix_quota::Quotas())) {
      prefixes.push_back(quota.prefix);
    }
    return prefixes;
  };
  FlagValues earlier;
  earlier.Put(flag, replaced);
  const std::vector<std::string> kept = prefixes_of(values);
  // A repeated key of the configuration file does not keep its earlier value.
  return replaced.empty() || absl::c_any_of(prefixes_of(earlier), [&](const std::string& prefix) {
           return !absl::c_linear_search(kept, prefix);
         });
}

void DoubtRepetitions(const FlagValues& values, health::Doubts* doubts) {
  for (const FlagDefinition& flag : AllFlags()) {
    if (!IsOwnFlag(flag)) continue;
    const bool protects = flag.name == "prefix-quota" || flag.name == "audit-log-read-prefixes";
    const bool is_list = protects || flag.name == "audit-log-exclude-prefixes";
    bool repeated = false;
    bool drops = false;
    for (const auto& [name, replaced] : values.replaced()) {
      if (name != flag.name) continue;
      repeated = true;
      drops = drops || (protects && DropsPrefix(values, name, replaced));
    }
    if (!repeated) continue;
    AddDoubt(flag.name,
             StrCat(" is given more than once, and only the last value counts.",
                    is_list ? " Give all entries in one list." : ""),
             drops, doubts);
  }
}

}  // namespace

void DoubtValues(const FlagValues& values, health::Doubts* doubts) {
  DoubtPrefixLists(values, doubts);
  DoubtDestinations(values, doubts);
  DoubtRepetitions(values, doubts);
  const Duration digest = *ParseGoDuration(values.Text("digest-check-time"));
  if (digest > Duration::zero() && digest < std::chrono::milliseconds(1)) {
    AddDoubt("digest-check-time",
             StrCat(" is only ", values.Text("digest-check-time"),
                    ". In the configuration file, a number without a unit means nanoseconds."),
             false, doubts);
  }
}

void DoubtSettingsBesideFile(FlagValues flags, const std::vector<std::string>& environment,
                             const FlagValues& file, health::Doubts* doubts) {
  ReadEnvironment(environment, &flags);
  const FlagValues defaults;
  for (const FlagDefinition& flag : AllFlags()) {
    const std::string& value = flags.Text(flag.name);
    if (!IsOwnFlag(flag) || value == defaults.Text(flag.name) || value == file.Text(flag.name)) {
      continue;
    }
    AddDoubt(flag.name,
             StrCat(" and ", EnvironmentName(flag.name),
                    " are ignored, because a configuration file is used. Set the key ", flag.name,
                    " in that file."),
             IsProtection(flag.name) && !file.IsSet(flag.name), doubts);
  }
}

void DoubtVariableNames(const std::vector<std::string>& environment, const FlagValues& values,
                        health::Doubts* doubts) {
  for (const FlagDefinition& flag : AllFlags()) {
    if (!IsOwnFlag(flag) || values.IsSet(flag.name)) continue;
    const std::string name = EnvironmentName(flag.name);
    const std::string mistaken = StrCat("KVORUM", name.substr(name.find('_')));
    const auto sets_it = [start = mistaken + "="](const std::string& entry) {
      return entry.starts_with(start) && entry != start;
    };
    if (std::ranges::none_of(environment, sets_it)) continue;
    AddDoubt(flag.name, StrCat(" is not set: its variable is ", name, ", not ", mistaken, "."),
             IsProtection(flag.name), doubts);
  }
}

}  // namespace kvorum::flags
