#include "cmd/kvorum/flags/audit_options.h"

#include <absl/strings/ascii.h>
#include <fcntl.h>

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "features/audit/destination.h"

namespace kvorum::flags {
namespace {

// A smaller value was probably meant as megabytes, and would rotate the records away at once.
constexpr uint64_t kMinAuditFileBytes = 64 << 10;

Status ValidateAuditStream(const FlagValues& values, int fd) {
  if (values.audit.strict) {
    return Invalid(
        "--audit-log-strict requires --audit-log to name a regular file, because a stream cannot "
        "be synced");
  }
  // The number of a closed descriptor would be reused, possibly for a data file.
  const int mode = fcntl(fd, F_GETFL);
  if (mode >= 0 && (mode & O_ACCMODE) != O_RDONLY) return absl::OkStatus();
  return Invalid("--audit-log names a stream that is not open for writing");
}

Status ValidateAuditFile(const FlagValues& values, const std::string& path) {
  if (path.ends_with('/')) return Invalid("--audit-log must name a file, not a directory");
  const size_t colon = path.find(":/");
  if (colon != std::string::npos && colon + 1 == path.find('/')) {
    return Invalid(
        "--audit-log must be a path or /dev/stdout, not a URL; use a log shipper to send the "
        "records elsewhere");
  }
  if (std::ranges::count(values.config.log_outputs, path) > 0) {
    return Invalid("--audit-log must not be one of --log-outputs");
  }
  return absl::OkStatus();
}

}  // namespace

Status ValidateAudit(const FlagValues& values) {
  const std::string& path = values.audit.path;
  if (path.empty()) return RequireDefaultsWithout(values, values.FlagOf(&path));
  const std::optional<int> stream = audit::AuditStreamOf(path);
  RETURN_IF_ERROR(stream ? ValidateAuditStream(values, *stream) : ValidateAuditFile(values, path));
  if (values.audit.max_bytes < kMinAuditFileBytes) {
    return Invalid(StrCat("--audit-log-max-bytes must be >=", kMinAuditFileBytes, " (set to ",
                          values.audit.max_bytes, ")"));
  }
  // A stray comma would otherwise select every key.
  for (const Strings* prefixes : {&values.audit.exclude_prefixes, &values.audit.read_prefixes}) {
    const std::string_view flag = values.FlagOf(prefixes).name;
    if (std::ranges::count(*prefixes, std::string()) > 0) {
      return Invalid(StrCat("--", flag, " must not contain an empty prefix"));
    }
    // "/a/, /b/" would otherwise not select /b/.
    for (const std::string& prefix : *prefixes) {
      if (absl::ascii_isspace(prefix.front()) || absl::ascii_isspace(prefix.back())) {
        return Invalid(StrCat("a prefix of --", flag, " must not begin or end with whitespace"));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::flags
