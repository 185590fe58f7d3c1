#include "cmd/kvorumctl/commands/usage_command.h"

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "cmd/cli/space_report.h"
#include "cmd/kvorumctl/client/options.h"
#include "mvcc/usage/usage_report.h"

namespace kvorum::ctl {
namespace {

constexpr char kMeasureUsageMethod[] = "/kvorumpb.Usage/Measure";

StatusOr<kvorumpb::UsageRequest> UsageRequestOf(const cli::Invocation& invocation) {
  const std::vector<std::string>& args = invocation.args;
  if (args.size() > 1) return absl::InvalidArgumentError("usage accepts at most one prefix");
  const std::string& consistency = invocation.flags.Text("consistency");
  if (consistency != "l" && consistency != "s") {
    return absl::InvalidArgumentError("--consistency must be l or s");
  }
  ASSIGN_OR_RETURN(kvorumpb::UsageRequest request,
                   cli::SpaceReportRequest(invocation.flags, args.empty() ? "" : args[0]));
  request.set_serializable(consistency == "s");
  RETURN_IF_ERROR(mvcc::NormalizeUsageRequest(&request));
  return request;
}

// Returns the error of an endpoint, with the remedy if there is one.
std::string ExplainUsageError(const Status& status) {
  if (absl::IsUnimplemented(status)) {
    return "the member runs etcd or an older kvorum (run `kvorumutl usage FILE` on a snapshot "
           "instead)";
  }
  const char* remedy = "";
  if (absl::IsPermissionDenied(status)) remedy = " (give a prefix that the user may read in full)";
  if (IsNoLeader(status)) remedy = " (--consistency s needs no leader)";
  return StrCat(status.message(), remedy);
}

// Tries the endpoints in order, because some of them may be down, learners or etcd members.
cli::Ending MeasureOnAnyEndpoint(Client& client, const kvorumpb::UsageRequest& request,
                                 kvorumpb::UsageResponse* response) {
  const Connections connections = client.Connect();
  if (connections.empty()) return {.code = kExitBadConnection, .error = "no endpoint is given"};
  const bool connected = std::ranges::any_of(
      connections, [](const auto& connection) { return connection->error().ok(); });
  if (const Status login = client.LogIn(connections); connected && !login.ok()) {
    return cli::ErrorEnding(WithContext(login, "cannot log in"), kExitBadConnection);
  }
  cli::Ending failure{.code = connected ? cli::kExitError : kExitBadConnection};
  for (const auto& connection : connections) {
    CallOptions options = client.NewCallOptions();
    options.require_leader = !request.serializable();
    const Status status = connection->Call(kMeasureUsageMethod, request, response, options);
    if (status.ok()) return {};
    if (absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status)) {
      return {.code = cli::kExitError, .error = ExplainUsageError(status)};
    }
    StrAppend(&failure.error, failure.error.empty() ? "" : "; ", connection->endpoint(), ": ",
              ExplainUsageError(status));
  }
  return failure;
}

}  // namespace

std::vector<cli::FlagSpec> UsageFlags() {
  std::vector<cli::FlagSpec> flags = cli::SpaceReportFlags();
  flags.push_back({.name = "consistency",
                   .initial = "l",
                   .help = "linearizable (l), or serializable (s), which needs no quorum",
                   .choices = {"l", "s"}});
  return flags;
}

cli::Ending RunUsage(const OnlineInvocation& online) {
  const StatusOr<kvorumpb::UsageRequest> request = UsageRequestOf(online.invocation);
  if (!request.ok()) return cli::ErrorEnding(request.status(), cli::kExitBadArgs);
  kvorumpb::UsageResponse usage;
  cli::Ending ending = MeasureOnAnyEndpoint(online.client, *request, &usage);
  if (ending.code != 0) return ending;
  *online.context.out << (online.format == OutputFormat::kJson ? cli::SpaceReportJson(usage)
                                                               : cli::SpaceReportText(usage));
  return {};
}

}  // namespace kvorum::ctl
