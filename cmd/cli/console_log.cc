#include "cmd/cli/console_log.h"

#include <ctime>

#include "base/go/escape_controls.h"
#include "base/log/log_format.h"
#include "base/strings.h"
#include "base/url_credentials.h"

namespace kvorum::cli {
namespace {

// Formats `time` as RFC 3339 local time, to the second.
std::string TimeText(WallTime time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time).time_since_epoch();
  const auto unix_time = static_cast<time_t>(seconds.count());
  tm local = {};
  localtime_r(&unix_time, &local);
  char date[32];
  char zone[8];
  strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &local);
  if (local.tm_gmtoff == 0) return StrCat(date, "Z");
  strftime(zone, sizeof(zone), "%z", &local);
  return StrCat(date, std::string_view(zone, 3), ":", std::string_view(zone + 3));
}

}  // namespace

void ConsoleLog::Write(std::string_view level, std::string_view message, log::Fields fields,
                       std::source_location where) {
  out_ << TimeText(clock_.WallNow()) << "\t" << level << "\t"
       << log::Caller(where.file_name(), where.line()) << "\t"
       << EscapeControls(MaskUrlCredentials(message));
  if (fields.size() > 0) out_ << "\t" << log::FormatFields(fields);
  out_ << "\n";
}

}  // namespace kvorum::cli
