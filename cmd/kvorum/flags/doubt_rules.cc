#include "cmd/kvorum/flags/doubt_rules.h"

#include <absl/algorithm/container.h>
#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/go/byte_size.h"
#include "base/go/go_duration.h"
#include "base/go/go_quote.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/prefix_quota_flag.h"
#include "cmd/kvorum/flags/syntax/stray_text.h"
#include "features/audit/destination.h"

namespace kvorum::flags {
namespace {

constexpr std::string_view kWrongSeparators = " \t\r\n;|";

void AddDoubt(const Flag& flag, std::string_view text, bool ineffective, health::Doubts* doubts) {
  doubts->push_back({.flag = std::string(flag.name),
                     .text = StrCat("--", flag.name, text),
                     .ineffective = ineffective});
}

// Returns the prefixes in a value of either quota flag, or no prefixes if the value is invalid.
Strings QuotaPrefixes(std::string_view text) {
  Strings prefixes;
  StatusOr<prefix_quota::Quotas> quotas = ParsePrefixQuotas(text);
  if (!quotas.ok()) quotas = ParseChildQuotas(text, /*quota_backend_bytes=*/0);
  for (const prefix_quota::Quota& quota : quotas.value_or(prefix_quota::Quotas())) {
    prefixes.push_back(quota.prefix);
  }
  return prefixes;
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
    if (size.ends_with('%') || ParseByteSize(size).ok() || ParseByteSize(StrCat(size, "B")).ok())
      return true;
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
void DoubtPrefix(const Flag& flag, const std::string& prefix, bool is_list,
                 health::Doubts* doubts) {
  std::string_view cause;
  if (is_list) {
    cause = "Separate the entries with commas.";
  } else if (prefix.find('*') != std::string::npos || prefix.starts_with('^')) {
    cause = "Prefixes have no wildcards or patterns.";
  } else if (flag.name == "prefix-quota-each" && prefix.starts_with("registry")) {
    cause = "The keys of Kubernetes begin with a slash.";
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
           flag.traits.protects, doubts);
}

void DoubtPrefixLists(const FlagValues& values, health::Doubts* doubts) {
  for (const std::string* text : {&values.prefix_quota, &values.prefix_quota_each}) {
    for (const std::string& prefix : QuotaPrefixes(*text)) {
      DoubtPrefix(values.FlagOf(text), prefix, ContainsQuotaEntry(prefix), doubts);
    }
  }
  for (const Strings* prefixes : {&values.audit.exclude_prefixes, &values.audit.read_prefixes}) {
    for (const std::string& prefix : *prefixes) {
      DoubtPrefix(values.FlagOf(prefixes), prefix, ContainsSecondPrefix(prefix), doubts);
    }
  }
  for (const std::string& prefix : values.audit.read_prefixes) {
    for (const std::string& excluded : values.audit.exclude_prefixes) {
      if (!prefix.starts_with(excluded)) continue;
      AddDoubt(values.FlagOf(&values.audit.read_prefixes),
               StrCat(" has no effect on ", GoQuote(prefix.substr(0, 256)),
                      ", because --audit-log-exclude-prefixes covers it."),
               /*ineffective=*/true, doubts);
      break;
    }
  }
}

void DoubtChildQuotas(const FlagValues& values, health::Doubts* doubts) {
  const int64_t whole = server::EffectiveQuotaBytes(values.config.quota_backend_bytes);
  const auto parents = ParseChildQuotas(values.prefix_quota_each, whole);
  for (const prefix_quota::Quota& parent : parents.value_or(prefix_quota::Quotas())) {
    if (whole > 0 && parent.bytes > whole) {
      AddDoubt(values.FlagOf(&values.prefix_quota_each),
               StrCat(" allows each child of ", GoQuote(parent.prefix),
                      " more than --quota-backend-bytes."),
               /*ineffective=*/true, doubts);
    }
    for (const std::string& prefix : QuotaPrefixes(values.prefix_quota)) {
      const std::string child = prefix + "/";
      if (prefix_quota::ChildOf(parent.prefix, child) != child || prefix.ends_with('/')) continue;
      AddDoubt(values.FlagOf(&values.prefix_quota),
               StrCat(" replaces the limit of --prefix-quota-each only for ", GoQuote(child),
                      ", with the final slash."),
               /*ineffective=*/false, doubts);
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
    AddDoubt(values.FlagOf(&values.audit.path),
             " names a stream that leads to /dev/null, so all records are discarded.",
             /*ineffective=*/true, doubts);
  }
  for (const uint64_t* limit : {&values.audit.max_bytes, &values.audit.max_files}) {
    const Flag& flag = values.FlagOf(limit);
    if (flag.IsDefault()) continue;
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
  const std::string& path = values.audit.path;
  if (const std::optional<int> fd = audit::AuditStreamOf(path)) {
    DoubtAuditStream(values, *fd, doubts);
  } else if (const std::string_view cause = path.empty() ? "" : DoubtAboutFileName(path);
             !cause.empty()) {
    AddDoubt(values.FlagOf(&values.audit.path),
             StrCat(" writes to a local file named ", GoQuote(path), ". ", cause),
             /*ineffective=*/false, doubts);
  }
  // The URL is not quoted, because it may contain credentials.
  const std::string url = values.backup.url.substr(0, values.backup.url.find('?'));
  if (url.find("://", url.find(':') + 1) != std::string::npos) {
    AddDoubt(values.FlagOf(&values.backup.url),
             " appears to list several URLs, but is read as one. A backup has one destination.",
             /*ineffective=*/true, doubts);
  } else if (!url.empty() &&
             (url.find('$') != std::string::npos || absl::ascii_isspace(url.back()))) {
    AddDoubt(values.FlagOf(&values.backup.url),
             " contains a variable or ends with whitespace, which becomes part of the path.", false,
             doubts);
  }
}

// Returns true if the list in effect lacks a prefix that a replaced value of `flag` has.
bool DropsPrefix(const Flag& flag) {
  const auto prefixes_of = [&flag](const std::string& text) -> Strings {
    if (flag.field.key_type == KeyType::kQuotas) return QuotaPrefixes(text);
    if (text.empty()) return {};
    return absl::StrSplit(text, ',');
  };
  const Strings kept = prefixes_of(flag.field.Text());
  for (const std::string& replaced : flag.replaced) {
    // A repeated key of the configuration file does not keep its earlier value.
    if (replaced.empty()) return true;
    for (const std::string& prefix : prefixes_of(replaced)) {
      if (!absl::c_linear_search(kept, prefix)) return true;
    }
  }
  return false;
}

void DoubtRepetitions(const FlagValues& values, health::Doubts* doubts) {
  for (const Flag& flag : values.flags) {
    if (!flag.IsOwn() || flag.replaced.empty()) continue;
    const KeyType type = flag.field.key_type;
    const bool is_list = type == KeyType::kQuotas || type == KeyType::kList;
    AddDoubt(flag,
             StrCat(" is given more than once, and only the last value counts.",
                    is_list ? " Give all entries in one list." : ""),
             is_list && flag.traits.protects && DropsPrefix(flag), doubts);
  }
}

// The value is not quoted, because it may be a secret.
void DoubtStrayText(const FlagValues& values, health::Doubts* doubts) {
  for (const Flag& flag : values.flags) {
    if (!flag.is_set || flag.name.empty() ||
        std::ranges::contains(*doubts, flag.name, &health::Doubt::flag)) {
      continue;
    }
    std::string text = flag.field.Text();
    if (flag.traits.multiline) {
      std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
      absl::StripTrailingAsciiWhitespace(&text);
    }
    // Keys and passwords may contain #, so only one after whitespace is taken for a comment.
    const bool has_comment = text.contains(" #") || text.contains("\t#");
    const bool is_password =
        flag.traits.secret == Secret::kAll || flag.traits.secret == Secret::kAfterColon;
    if (is_password && !has_comment) std::ranges::replace(text, '#', '_');
    const std::string_view stray = DescribeStrayText(text);
    if (stray.empty()) continue;
    AddDoubt(flag,
             StrCat(" ", stray, ". That text is part of the value.",
                    flag.traits.names_directory
                        ? " If the member's data is in a directory of that name, stop the "
                          "member and rename the directory before you correct the value."
                        : ""),
             /*ineffective=*/flag.traits.protects && has_comment, doubts);
  }
}

void DoubtRetention(const FlagValues& values, health::Doubts* doubts) {
  const std::string& retention = values.config.auto_compaction_retention;
  const Duration duration = ParseGoDuration(retention).value_or(Duration::zero());
  if (values.config.auto_compaction_mode != "revision" || duration <= Duration::zero()) return;
  AddDoubt(values.FlagOf(&retention),
           StrCat(" is the duration ", retention,
                  ", which --auto-compaction-mode=revision reads as ", duration.count(),
                  " revisions to keep. Give a number of revisions, or use the mode periodic."),
           /*ineffective=*/duration >= std::chrono::seconds(1), doubts);
}

}  // namespace

void DoubtValues(const FlagValues& values, health::Doubts* doubts) {
  DoubtPrefixLists(values, doubts);
  DoubtChildQuotas(values, doubts);
  DoubtDestinations(values, doubts);
  DoubtRepetitions(values, doubts);
  DoubtRetention(values, doubts);
  const Duration digest = values.config.digest_check_time;
  if (digest > Duration::zero() && digest < std::chrono::milliseconds(1)) {
    AddDoubt(values.FlagOf(&values.config.digest_check_time),
             StrCat(" is only ", FormatGoDuration(digest),
                    ". In the configuration file, a number without a unit means nanoseconds."),
             false, doubts);
  }
  DoubtStrayText(values, doubts);  // It skips the flags for which the rules above give a cause.
}

void DoubtSettingsBesideFile(FlagValues* flags, const std::vector<std::string>& environment,
                             const FlagValues& file, health::Doubts* doubts) {
  ReadEnvironment(environment, flags);
  for (const Flag& flag : flags->flags) {
    if (!flag.IsOwn() || !flag.is_set) continue;
    const Flag& key = *file.Find(flag.name);
    // Templates often spell out a default. That matters only if it was meant to override another
    // default, such as a derived memory limit.
    if (flag.field.Text() == key.field.Text() || (flag.IsDefault() && key.is_set)) continue;
    AddDoubt(flag,
             StrCat(" and ", EnvironmentName(flag.name),
                    " are ignored, because a configuration file is used. Set the key ", flag.name,
                    " in that file."),
             flag.traits.protects && !key.is_set && !flag.IsDefault(), doubts);
  }
}

void DoubtVariableNames(const std::vector<std::string>& environment, const FlagValues& values,
                        health::Doubts* doubts) {
  for (const Flag& flag : values.flags) {
    if (!flag.IsOwn() || flag.is_set) continue;
    const std::string name = EnvironmentName(flag.name);
    const std::string mistaken = StrCat("KVORUM", name.substr(name.find('_')));
    const auto sets_it = [start = mistaken + "="](const std::string& entry) {
      return entry.starts_with(start) && entry != start;
    };
    if (std::ranges::none_of(environment, sets_it)) continue;
    AddDoubt(flag, StrCat(" is not set: its variable is ", name, ", not ", mistaken, "."),
             flag.traits.protects, doubts);
  }
}

}  // namespace kvorum::flags
