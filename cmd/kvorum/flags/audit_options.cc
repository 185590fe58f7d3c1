#include "cmd/kvorum/flags/audit_options.h"

#include <absl/strings/ascii.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <string>

#include "base/files/durable_dirs.h"
#include "base/strings.h"
#include "features/audit/destination.h"

namespace kvorum::flags {
namespace {

// A smaller value was probably meant as megabytes, and would rotate the records away at once.
constexpr uint64_t kMinAuditFileBytes = 64 << 10;

Status ValidateAuditStream(const FlagValues& values, int fd) {
  if (values.Bool("audit-log-strict")) {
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
  // Earlier releases took a URL for a relative path. A member that has written there still starts.
  if (BeginsWithUrlScheme(path) && access(ParentDir(path).c_str(), F_OK) != 0) {
    return Invalid(
        "--audit-log must be a path or /dev/stdout, not a URL; use a log shipper to send the "
        "records elsewhere");
  }
  if (std::ranges::count(values.List("log-outputs"), path) > 0) {
    return Invalid("--audit-log must not be one of --log-outputs");
  }
  return absl::OkStatus();
}

}  // namespace

bool BeginsWithUrlScheme(std::string_view path) {
  const size_t colon = path.find(":/");
  return colon != std::string_view::npos && colon + 1 == path.find('/');
}

Status ValidateAudit(const FlagValues& values) {
  const std::string& path = values.Text("audit-log");
  if (path.empty()) return RequireDefaults(values, "audit-log-", "--audit-log");
  const std::optional<int> stream = audit::AuditStreamOf(path);
  RETURN_IF_ERROR(stream ? ValidateAuditStream(values, *stream) : ValidateAuditFile(values, path));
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

audit::Options MakeAuditOptions(const FlagValues& values) {
  return {.path = values.Text("audit-log"),
          .strict = values.Bool("audit-log-strict"),
          .exclude_prefixes = values.List("audit-log-exclude-prefixes"),
          .read_prefixes = values.List("audit-log-read-prefixes"),
          .max_bytes = values.Uint("audit-log-max-bytes"),
          .max_files = values.Uint("audit-log-max-files")};
}

}  // namespace kvorum::flags
