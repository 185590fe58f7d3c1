#include "server/flags/audit_options.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string>

#include "base/strings.h"

namespace kvorum::server::flags {
namespace {

// A smaller value was probably meant as megabytes, and would rotate the records away at once.
constexpr uint64_t kMinAuditFileBytes = 64 << 10;

}  // namespace

Status ValidateAudit(const FlagValues& values) {
  const std::string& path = values.Text("audit-log");
  if (path.empty()) return RequireDefaults(values, "audit-log-", "--audit-log");
  if (path == "-" || path == "stdout" || path == "stderr" || path.ends_with('/')) {
    return Invalid("--audit-log must name a regular file");
  }
  if (std::ranges::count(values.List("log-outputs"), path) > 0) {
    return Invalid("--audit-log must not be one of --log-outputs");
  }
  if (values.Uint("audit-log-max-bytes") < kMinAuditFileBytes) {
    return Invalid(StrCat("--audit-log-max-bytes must be >=", kMinAuditFileBytes, " (set to ",
                          values.Text("audit-log-max-bytes"), ")"));
  }
  // A stray comma would otherwise select every key.
  for (const char* flag : {"audit-log-exclude-prefixes", "audit-log-read-prefixes"}) {
    if (std::ranges::count(values.List(flag), std::string()) > 0) {
      return Invalid(StrCat("--", flag, " must not contain an empty prefix"));
    }
    // "/a/, /b/" would otherwise not select /b/.
    for (const std::string& prefix : values.List(flag)) {
      if (absl::ascii_isspace(prefix.front()) || absl::ascii_isspace(prefix.back())) {
        return Invalid(StrCat("a prefix of --", flag, " must not begin or end with whitespace"));
      }
    }
  }
  return absl::OkStatus();
}

AuditOptions MakeAuditOptions(const FlagValues& values) {
  return {.path = values.Text("audit-log"),
          .strict = values.Bool("audit-log-strict"),
          .exclude_prefixes = values.List("audit-log-exclude-prefixes"),
          .read_prefixes = values.List("audit-log-read-prefixes"),
          .max_bytes = values.Uint("audit-log-max-bytes"),
          .max_files = values.Uint("audit-log-max-files")};
}

}  // namespace kvorum::server::flags
