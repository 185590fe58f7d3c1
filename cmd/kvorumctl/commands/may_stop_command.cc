#include "cmd/kvorumctl/commands/may_stop_command.h"

#include <utility>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "base/url_credentials.h"
#include "cmd/cli/printable.h"
#include "cmd/kvorumctl/status/stop_check.h"
#include "cmd/kvorumctl/status/survey.h"

namespace kvorum::ctl {
namespace {

constexpr Duration kStopCheckInterval = std::chrono::seconds(1);
// A result counts after this many consecutive surveys with equal members and terms. One survey can
// precede an election or a crash, or fall between two steps of a membership change.
constexpr int kStopSurveysEqual = 3;

// Returns a text that changes with the membership and with each election.
std::string MembersAndTerms(const health::ClusterView& view) {
  std::string text;
  for (const health::Member& member : view.members) {
    StrAppend(&text, HexId(member.id), member.is_learner ? " learner " : " voter ",
              member.state ? member.state->term.value() : 0, ",");
  }
  return text;
}

// Returns the member once it may stop. A survey that finds no obstacle is confirmed even after the
// deadline, so that a short timeout can succeed.
StatusOr<health::Member> AwaitMayStop(const OnlineInvocation& online, TimePoint deadline) {
  std::string previous;
  std::string printed;
  for (int equal = 0;; Notification().WaitFor(kStopCheckInterval)) {
    const StatusOr<health::ClusterView> view = SurveyCluster(online.client);
    if (absl::IsInvalidArgument(view.status()) || absl::IsUnauthenticated(view.status())) {
      return absl::UnauthenticatedError(view.status().message());
    }
    const StatusOr<const health::Member*> member =
        view.ok() ? CheckMayStop(*view, online.invocation.args[0],
                                 online.invocation.flags.Bool("allow-downtime"))
                  : absl::UnavailableError(view.status().message());
    const bool waits = absl::IsUnavailable(member.status());
    const std::string seen = waits ? "" : member.status().ToString() + MembersAndTerms(*view);
    const bool changed = !previous.empty() && seen != previous;
    equal = waits ? 0 : (changed ? 1 : equal + 1);
    previous = seen;
    if (equal == kStopSurveysEqual) {
      RETURN_IF_ERROR(member.status());
      return **member;
    }
    if (!waits && !changed) continue;
    const std::string obstacle = waits ? MaskUrlCredentials(std::string(member.status().message()))
                                       : "The leader or the membership has just changed.";
    if (SystemClock().Now() >= deadline) {
      return absl::DeadlineExceededError(
          StrCat("--timeout has passed, and `kvorumctl status` shows the remedies. ", obstacle));
    }
    if (std::exchange(printed, obstacle) != obstacle) {
      *online.context.err << "Waiting: " << cli::Printable(obstacle) << "\n";
    }
  }
}

}  // namespace

std::vector<cli::FlagSpec> MayStopFlags() {
  return {{.name = "allow-downtime",
           .kind = cli::FlagKind::kBool,
           .initial = "false",
           .help = "let one of one or two voters stop, although the cluster then has no quorum"},
          {.name = "timeout",
           .kind = cli::FlagKind::kDuration,
           .initial = "10m",
           .help = "time to wait for the other members"}};
}

cli::Ending RunMayStop(const OnlineInvocation& online) {
  const Duration timeout = online.invocation.flags.Time("timeout");
  if (const std::optional<cli::Ending> refusal = CheckWaitTimeout(timeout)) return *refusal;
  const std::string& wanted = online.invocation.args[0];
  if (wanted.empty()) return {.code = cli::kExitBadArgs, .error = "the member's name is empty"};
  const StatusOr<health::Member> member = AwaitMayStop(online, SystemClock().Now() + timeout);
  if (!member.ok()) {
    return cli::ErrorEnding(
        WithContext(member.status(), wanted + " may not stop"),
        absl::IsUnauthenticated(member.status()) ? kExitBadConnection : cli::kExitError);
  }
  *online.context.out << (online.format == OutputFormat::kJson
                              ? StrCat(R"({"mayStop":")", HexId(member->id), "\"}\n")
                              : StrCat("Member ", cli::Printable(NameOf(*member)), " may stop.\n"));
  return {};
}

}  // namespace kvorum::ctl
