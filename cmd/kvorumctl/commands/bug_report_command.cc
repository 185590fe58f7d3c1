#include "cmd/kvorumctl/commands/bug_report_command.h"

#include <absl/time/time.h>

#include "base/build_info.h"
#include "base/json_string.h"
#include "base/strings.h"
#include "base/url_credentials.h"
#include "cmd/cli/printable.h"
#include "cmd/kvorumctl/bug_report/collect.h"

namespace kvorum::ctl {

cli::Ending RunBugReport(const OnlineInvocation& online) {
  const std::vector<std::string>& args = online.invocation.args;
  if (args.size() > 1) return {.code = cli::kExitBadArgs, .error = "give at most one file"};
  if (!args.empty() && args[0] == "-") {
    return {.code = cli::kExitBadArgs, .error = "give a file; standard output is not supported"};
  }
  const WallTime wall = online.context.clock->WallNow();
  const int64_t now = std::chrono::floor<std::chrono::seconds>(wall.time_since_epoch()).count();
  const std::string name = absl::FormatTime("kvorum-bug-report-%Y%m%dT%H%M%SZ",
                                            absl::FromUnixSeconds(now), absl::UTCTimeZone());
  const std::string path = args.empty() ? name + ".tar.gz" : args[0];
  StatusOr<BugReport> report = CollectBugReport(online.client, now);
  if (!report.ok()) return cli::ErrorEnding(report.status(), kExitBadConnection);
  std::string missing;
  for (const std::string& part : report->missing) {
    StrAppend(&missing, "Not collected: ", cli::Printable(MaskUrlCredentials(part)), "\n");
  }
  report->files["report.txt"] =
      StrCat("kvorumctl ", kKvorumVersion, ", commit ", kKvorumCommit, "\n", missing);
  ArchiveFiles files;
  for (const auto& [file, text] : report->files) {
    files[StrCat(name, "/", file)] = MaskUrlCredentials(text);
  }
  const Status written = WriteArchive(path, files, now);
  if (!written.ok()) return cli::ErrorEnding(written);
  *online.context.err << missing;
  *online.context.out << (online.format == OutputFormat::kJson
                              ? StrCat(R"({"file":)", GoJsonString(path), "}\n")
                              : StrCat("Wrote ", cli::Printable(path), ".\n"));
  return {};
}

}  // namespace kvorum::ctl
