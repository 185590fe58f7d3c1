#include "cmd/kvorumctl/commands/drain_command.h"

#include <algorithm>
#include <string>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "base/types.h"
#include "base/utf8.h"
#include "cmd/cli/printable.h"
#include "cmd/kvorumctl/client/session.h"
#include "proto/kvorum.pb.h"

namespace kvorum::ctl {
namespace {

constexpr char kDrainMethod[] = "/kvorumpb.Members/Drain";
constexpr Duration kDrainInterval = std::chrono::milliseconds(300);
// A refusal is final after this time, in which a new leader learns of the voters and the spares.
constexpr Duration kRefusalTime = std::chrono::seconds(10);

// Sends `request`, and replaces the previous response in `*state`. If the endpoint does not
// respond, tries that response's client URLs, because the endpoint may be the drained member.
Status RequestDrainStep(const Client& client, Session& session,
                        const kvorumpb::DrainRequest& request, kvorumpb::DrainResponse* state) {
  const std::vector<std::string> others(state->client_urls().begin(), state->client_urls().end());
  const uint64_t cluster = state->header().cluster_id();
  return session.Run([&](Connection& endpoint, const CallOptions& options) {
    Status status = endpoint.Call(kDrainMethod, request, state, options);
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) return status;
    for (const auto& other : client.Open(others)) {
      if (other->Call(kDrainMethod, request, state, client.NewCallOptions()).ok() &&
          state->header().cluster_id() == cluster) {
        return Status();
      }
    }
    return status;
  });
}

// Returns the ID of the removed member in hex.
StatusOr<std::string> DrainMember(const OnlineInvocation& online, Session& session,
                                  TimePoint deadline) {
  kvorumpb::DrainRequest request;
  request.set_member(Utf8OrEscaped(online.invocation.args[0]));
  kvorumpb::DrainResponse state;
  for (TimePoint accepted = SystemClock().Now();; Notification().WaitFor(kDrainInterval)) {
    const std::string previous = state.detail();
    const Status status = RequestDrainStep(online.client, session, request, &state);
    if (absl::IsUnimplemented(status)) {
      return absl::UnimplementedError(
          "the endpoint runs etcd, an earlier release or without --auto-join; use another endpoint "
          "or `etcdctl member remove ID`");
    }
    RETURN_IF_ERROR(status);
    if (state.id() != 0) request.set_member(HexId(state.id()));
    const TimePoint now = SystemClock().Now();
    if (!state.refused()) {
      accepted = now;
    } else if (state.id() == 0 || now >= std::min(deadline, accepted + kRefusalTime)) {
      return absl::FailedPreconditionError(state.detail());
    }
    if (!state.detail().empty() && state.detail() != previous) {
      *online.context.err << cli::Printable(state.detail()) << "\n";
    }
    if (state.removed()) return request.member();
    if (now >= deadline) {
      return absl::DeadlineExceededError("--timeout has passed; repeat the command to continue");
    }
  }
}

}  // namespace

std::vector<cli::FlagSpec> DrainFlags() {
  return {{.name = "timeout",
           .kind = cli::FlagKind::kDuration,
           .initial = "10m",
           .help = "time to wait for the removal"}};
}

cli::Ending RunDrain(const OnlineInvocation& online) {
  const Duration timeout = online.invocation.flags.Time("timeout");
  if (const std::optional<cli::Ending> refusal = CheckWaitTimeout(timeout)) return *refusal;
  Session session(online.client, std::min(timeout, Session::kRetryPeriod));
  if (const Status opened = session.Open(); !opened.ok()) {
    return cli::ErrorEnding(opened, kExitBadConnection);
  }
  const StatusOr<std::string> id = DrainMember(online, session, SystemClock().Now() + timeout);
  if (!id.ok()) {
    return cli::ErrorEnding(WithContext(id.status(), "cannot drain " + online.invocation.args[0]));
  }
  *online.context.out << (online.format == OutputFormat::kJson
                              ? StrCat(R"({"removed":")", *id, "\"}\n")
                              : StrCat("Member ", *id,
                                       " has been removed. Its host can be shut down.\n"));
  return {};
}

}  // namespace kvorum::ctl
