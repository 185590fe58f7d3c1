#include "cmd/kvorum/flags/backup_options.h"

#include <absl/strings/str_split.h>

#include <optional>
#include <string_view>

#include "base/go/go_duration.h"
#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::flags {
namespace {

using BootstrapMode = backup::Options::Bootstrap::Mode;

// A shorter duration is probably a number without its unit in a configuration file.
constexpr Duration kMinBackupDuration = std::chrono::seconds(1);
// The limit keeps sums of times from overflowing.
constexpr Duration kMaxBackupDuration = std::chrono::hours(100 * 365 * 24);

Status ValidateBackupDuration(const FlagValues& values, const Duration* field, bool may_be_zero) {
  if (may_be_zero && *field == Duration::zero()) return absl::OkStatus();
  if (*field >= kMinBackupDuration && *field <= kMaxBackupDuration) return absl::OkStatus();
  return Invalid(StrCat("--", values.FlagOf(field).name, " must be ", may_be_zero ? "0, or " : "",
                        "between 1s and 100 years (set to ", FormatGoDuration(*field), ")"));
}

std::optional<BootstrapMode> ParseBootstrapMode(std::string_view text) {
  if (text == "refuse") return BootstrapMode::kRefuse;
  if (text == "restore") return BootstrapMode::kRestore;
  if (text == "empty") return BootstrapMode::kEmpty;
  return std::nullopt;
}

Strings RetiredBackupKeys(const Settings& settings) {
  return absl::StrSplit(settings.backup_retired_keys, absl::ByAnyChar(", \t\r\n"),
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
  const std::optional<BootstrapMode> mode = ParseBootstrapMode(values.backup_bootstrap);
  if (!mode) {
    return Invalid(StrCat("--backup-bootstrap must be refuse, restore or empty (set to ",
                          GoQuote(values.backup_bootstrap), ")"));
  }
  const backup::Options& options = values.backup;
  const backup::Options::Bootstrap& restore = options.bootstrap;
  const Flag& bump = values.FlagOf(&restore.bump_revision);
  // A bump of 0 requests nothing, so it needs no other flag.
  const bool bumps = restore.bump_revision != 0;
  if (options.url.empty()) {
    return RequireDefaultsWithout(values, values.FlagOf(&options.url), bumps ? nullptr : &bump);
  }
  const backup::Schedule& schedule = options.schedule;
  RETURN_IF_ERROR(ValidateBackupDuration(values, &schedule.retention, /*may_be_zero=*/true));
  RETURN_IF_ERROR(ValidateBackupDuration(values, &schedule.base_interval, /*may_be_zero=*/false));
  RETURN_IF_ERROR(ValidateRetiredBackupKeys(values));
  if (mode != BootstrapMode::kRefuse && !values.join.enabled) {
    return Invalid(
        "--backup-bootstrap requires --auto-join; without it, restore the data directories with "
        "`kvorumutl backup restore`");
  }
  if (mode != BootstrapMode::kRestore) {
    constexpr std::string_view kNeeded = "--backup-bootstrap=restore";
    RETURN_IF_ERROR(RequireDefault(values.FlagOf(&restore.timeline), kNeeded));
    RETURN_IF_ERROR(RequireDefault(values.FlagOf(&restore.revision), kNeeded));
    return bumps ? RequireDefault(bump, kNeeded) : absl::OkStatus();
  }
  RETURN_IF_ERROR(RequireNonNegative(values, &restore.revision));
  return RequireNonNegative(values, &restore.bump_revision);
}

void ResolveBackup(Settings& settings) {
  settings.backup.retired_keys = RetiredBackupKeys(settings);
  settings.backup.bootstrap.mode = *ParseBootstrapMode(settings.backup_bootstrap);
}

}  // namespace kvorum::flags
