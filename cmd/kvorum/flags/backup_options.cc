#include "cmd/kvorum/flags/backup_options.h"

#include <absl/strings/str_split.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/go/go_duration.h"
#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::flags {
namespace {

// A shorter duration is probably a number without its unit in a configuration file.
constexpr Duration kMinBackupDuration = std::chrono::seconds(1);
// The limit keeps sums of times from overflowing.
constexpr Duration kMaxBackupDuration = std::chrono::hours(100 * 365 * 24);

Duration BackupDuration(const FlagValues& values, std::string_view flag) {
  return *ParseGoDuration(values.Text(flag));
}

Status ValidateBackupDuration(const FlagValues& values, std::string_view flag, bool may_be_zero) {
  const Duration value = BackupDuration(values, flag);
  if (may_be_zero && value == Duration::zero()) return absl::OkStatus();
  if (value >= kMinBackupDuration && value <= kMaxBackupDuration) return absl::OkStatus();
  return Invalid(StrCat("--", flag, " must be ", may_be_zero ? "0, or " : "",
                        "between 1s and 100 years (set to ", values.Text(flag), ")"));
}

std::vector<std::string> RetiredBackupKeys(const FlagValues& values) {
  return absl::StrSplit(values.Text("backup-retired-keys"), absl::ByAnyChar(", \t\r\n"),
                        absl::SkipEmpty());
}

// The error does not quote the value, which may be a secret key that was passed by mistake.
Status ValidateRetiredBackupKeys(const FlagValues& values) {
  constexpr size_t kKeyIdDigits = 16;
  for (const std::string& id : RetiredBackupKeys(values)) {
    if (id.size() != kKeyIdDigits || id.find_first_not_of("0123456789abcdef") != id.npos) {
      return Invalid(
          "--backup-retired-keys must be key IDs of 16 hex digits, as `kvorumctl status` shows");
    }
  }
  return absl::OkStatus();
}

}  // namespace

Status ValidateBackup(const FlagValues& values) {
  // A configuration file sets the value without the check of the flag's parser.
  const std::string& mode = values.Text("backup-bootstrap");
  if (!Canonical(FindFlag("backup-bootstrap"), "", mode).ok()) {
    return Invalid(
        StrCat("--backup-bootstrap must be refuse, restore or empty (set to ", GoQuote(mode), ")"));
  }
  if (values.Text("backup-url").empty()) return RequireDefaults(values, "backup-", "--backup-url");
  RETURN_IF_ERROR(ValidateBackupDuration(values, "backup-retention", /*may_be_zero=*/true));
  RETURN_IF_ERROR(ValidateBackupDuration(values, "backup-base-interval", /*may_be_zero=*/false));
  RETURN_IF_ERROR(ValidateRetiredBackupKeys(values));
  if (mode != "refuse" && !values.Bool("auto-join")) {
    return Invalid(
        "--backup-bootstrap requires --auto-join; without it, restore the data directories with "
        "`kvorumutl backup restore`");
  }
  if (mode != "restore") {
    return RequireDefaults(values, "backup-restore-", "--backup-bootstrap=restore");
  }
  for (const char* flag : {"backup-restore-revision", "backup-restore-bump-revision"}) {
    if (values.Int(flag) >= 0) continue;
    return Invalid(StrCat("--", flag, " must be >=0 (set to ", values.Text(flag), ")"));
  }
  return absl::OkStatus();
}

backup::Options BackupOptions(const FlagValues& values) {
  using Mode = backup::Options::Bootstrap::Mode;
  const std::string& mode = values.Text("backup-bootstrap");
  return {
      .url = values.Text("backup-url"),
      .key_file = values.Text("backup-key-file"),
      .retired_keys = RetiredBackupKeys(values),
      .schedule = {.retention = BackupDuration(values, "backup-retention"),
                   .base_interval = BackupDuration(values, "backup-base-interval")},
      .bootstrap = {.mode = mode == "restore" ? Mode::kRestore
                                              : (mode == "empty" ? Mode::kEmpty : Mode::kRefuse),
                    .timeline = values.Text("backup-restore-timeline"),
                    .revision = values.Int("backup-restore-revision"),
                    .bump_revision = values.Int("backup-restore-bump-revision")}};
}

}  // namespace kvorum::flags
