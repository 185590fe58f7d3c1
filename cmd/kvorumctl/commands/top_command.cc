#include "cmd/kvorumctl/commands/top_command.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cmd/kvorumctl/commands/status_command.h"
#include "cmd/kvorumctl/top/report.h"
#include "cmd/kvorumctl/top/sampler.h"

namespace kvorum::ctl {
namespace {

constexpr char kClearScreen[] = "\x1b[H\x1b[J";

StatusOr<kvorumpb::ActivityRequest> ActivityRequestOf(const cli::Invocation& invocation) {
  const cli::FlagValues& flags = invocation.flags;
  if (invocation.args.size() > 1) return absl::InvalidArgumentError("top takes at most one prefix");
  kvorumpb::ActivityRequest request;
  if (!invocation.args.empty()) request.set_prefix(invocation.args.front());
  if (request.prefix().size() > 256) {
    return absl::InvalidArgumentError("the prefix must have at most 256 bytes");
  }
  request.set_duration_milliseconds(flags.Time("interval") / std::chrono::milliseconds(1));
  if (request.duration_milliseconds() < 100 || request.duration_milliseconds() > 60'000) {
    return absl::InvalidArgumentError("--interval must be between 100ms and 1m");
  }
  request.set_depth(flags.Int("depth"));
  if (request.depth() < 1 || request.depth() > 16) {
    return absl::InvalidArgumentError("--depth must be between 1 and 16");
  }
  request.set_limit(flags.Int("limit"));
  if (request.limit() < 1 || request.limit() > top::kMaxRows) {
    return absl::InvalidArgumentError("--limit must be between 1 and 1000");
  }
  auto order = kvorumpb::ActivityRequest::OPERATIONS;
  if (!kvorumpb::ActivityRequest::Order_Parse(absl::AsciiStrToUpper(flags.Text("sort-by")),
                                              &order)) {
    return absl::InvalidArgumentError(
        "--sort-by must be operations, writes, reads, events or bytes");
  }
  request.set_order(order);
  return request;
}

bool HasSample(const top::MemberSample& sample) { return sample.status.ok(); }

// Returns the most informative error. REQUIRES: all samples have failed.
Status NoSampleError(const std::vector<top::MemberSample>& samples) {
  Status error = absl::UnavailableError("no member has started");
  for (const top::MemberSample& sample : samples) {
    if (absl::IsPermissionDenied(sample.status)) {
      return WithContext(sample.status, "top requires the root role");
    }
    if (absl::IsUnavailable(error) || absl::IsUnimplemented(error)) {
      error = WithContext(sample.status, "member " + sample.name);
    }
  }
  return error;
}

std::string TopFrame(const OnlineInvocation& online, const top::ClusterRates& rates) {
  const WallTime now = online.context.clock->WallNow();
  if (online.format == OutputFormat::kJson) return top::RatesJson(rates, now);
  if (online.invocation.flags.Bool("once")) return top::RatesText(rates, now);
  const int lines = online.host.screen_lines ? online.host.screen_lines() : 0;
  if (lines == 0) return top::RatesText(rates, now) + "\n";
  return kClearScreen + top::FittedRatesText(rates, now, lines - 1);  // One is for the cursor.
}

}  // namespace

std::vector<cli::FlagSpec> TopFlags() {
  return {
      {.name = "depth",
       .kind = cli::FlagKind::kInt,
       .initial = "2",
       .help = "group keys by this many path segments after the prefix"},
      {.name = "interval",
       .kind = cli::FlagKind::kDuration,
       .initial = "2s",
       .help = "duration of each sample"},
      {.name = "limit",
       .kind = cli::FlagKind::kInt,
       .initial = "10",
       .help = "maximum number of rows in each table"},
      {.name = "once",
       .kind = cli::FlagKind::kBool,
       .initial = "false",
       .help = "print one sample and exit"},
      cli::ImpliedPrefixFlag(),
      {.name = "sort-by",
       .initial = "operations",
       .help = "order of the rows (operations, writes, reads, events, bytes)",
       .choices = {"bytes", "events", "operations", "reads", "writes"}},
  };
}

cli::Ending RunTop(const OnlineInvocation& online) {
  const StatusOr<kvorumpb::ActivityRequest> request = ActivityRequestOf(online.invocation);
  if (!request.ok()) return cli::ErrorEnding(request.status(), cli::kExitBadArgs);
  top::Sampler sampler(online.client);
  if (const Status status = sampler.Connect(); !status.ok()) {
    return cli::ErrorEnding(status, kExitBadConnection);
  }
  std::ostream& out = *online.context.out;
  for (bool first = true; out.good(); first = false) {
    const TimePoint end = SystemClock().Now() + online.invocation.flags.Time("interval");
    const std::vector<top::MemberSample> samples = sampler.Take(*request);
    // A later outage is shown instead, because the cluster may recover.
    if (first && std::ranges::none_of(samples, HasSample)) {
      return cli::ErrorEnding(NoSampleError(samples));
    }
    const auto limit = static_cast<size_t>(request->limit());
    out << TopFrame(online, top::Combine(samples, request->order(), limit)) << std::flush;
    if (online.invocation.flags.Bool("once")) {
      return {.code = std::ranges::all_of(samples, HasSample) ? 0 : kExitWarning};
    }
    std::this_thread::sleep_for(end - SystemClock().Now());  // Failed samples return early.
  }
  return {.code = cli::kExitError, .error = "cannot write to standard output"};
}

}  // namespace kvorum::ctl
