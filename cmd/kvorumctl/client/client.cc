#include "cmd/kvorumctl/client/client.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/go/urls.h"
#include "base/net/ip_address.h"
#include "base/strings.h"
#include "cmd/kvorumctl/client/balancer.h"
#include "net/dial/channels.h"
#include "net/dial/library_log.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {
namespace {

constexpr Duration kDialPollInterval = std::chrono::milliseconds(5);
// A second attempt gets past one stalled member. More would only delay the result.
constexpr int kLoginTimeoutsMax = 2;

// With `retry`, it also waits while all connections have failed.
void AwaitDialing(const Connections& connections, TimePoint deadline, bool retry) {
  while (SystemClock().Now() < deadline) {
    std::set<Connection::State> states;
    for (const auto& connection : connections) {
      if (connection->error().ok()) states.insert(connection->Poll());
    }
    const bool all_failed = states == std::set{Connection::State::kFailed};
    if (!states.contains(Connection::State::kConnecting) && !(retry && all_failed)) break;
    dial::PollConnections(kDialPollInterval);
  }
}

}  // namespace

Client::Client(ClientOptions options)
    : options_(std::move(options)), token_(options_.service.auth_token) {
  dial::SetLibraryLog(options_.debug ? dial::LibraryLog::kDebugToStderr
                                     : dial::LibraryLog::kSilent);
}

Connections Client::Connect() const {
  Connections connections;
  if (options_.service.endpoints.size() == 1) {
    connections.push_back(ConnectToBestBackend(options_.service.endpoints.front(), options_));
    return connections;
  }
  std::set<std::string> seen;
  for (const std::string& endpoint : options_.service.endpoints) {
    if (!seen.insert(Canonical(endpoint)).second) continue;
    connections.push_back(std::make_unique<Connection>(endpoint, options_));
  }
  const Duration timeout = options_.service.dial_timeout;
  AwaitDialing(connections, SystemClock().Now() + timeout, /*retry=*/true);
  for (const auto& connection : connections) connection->FinishDialing(timeout);
  return connections;
}

Connections Client::Open(const std::vector<std::string>& urls) const {
  Connections connections;
  for (const std::string& url : urls) {
    connections.push_back(std::make_unique<Connection>(url, options_));
    const Status allowed = token_.empty() ? absl::OkStatus() : CheckMaySendToken(url);
    if (!allowed.ok()) connections.back()->Close(allowed);
  }
  return connections;
}

Connections Client::TakeDialed(Connections* connections, TimePoint deadline) const {
  AwaitDialing(*connections, deadline, /*retry=*/false);
  Connections dialed;
  for (std::unique_ptr<Connection>& connection : *connections) {
    if (connection->Poll() == Connection::State::kConnecting) continue;
    connection->FinishDialing(options_.service.dial_timeout);
    dialed.push_back(std::move(connection));
  }
  std::erase(*connections, nullptr);
  return dialed;
}

Status Client::CheckMaySendToken(const std::string& url) const {
  const bool tls_only = std::ranges::all_of(options_.service.endpoints,
                                            [this](const auto& given) { return UsesTls(given); });
  if (!tls_only || UsesTls(url)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "not contacted, because the login token would be sent without TLS");
}

Status Client::LogIn(const Connections& connections) {
  if (!HasPassword()) return absl::OkStatus();
  Status result = absl::UnavailableError("no endpoint is connected");
  int timeouts = 0;
  for (const auto& connection : connections) {
    if (!connection->error().ok()) continue;
    const TimePoint deadline = NewCallOptions().deadline;
    StatusOr<std::string> token = RequestToken(*connection, /*cancellation=*/nullptr);
    if (token.ok()) {
      token_ = *std::move(token);
      return absl::OkStatus();
    }
    if (absl::IsInvalidArgument(token.status())) return token.status();
    if (!IsNoLeader(result)) result = token.status();
    if (SystemClock().Now() >= deadline && ++timeouts == kLoginTimeoutsMax) break;
  }
  return result;
}

bool Client::HasPassword() const {
  return !options_.service.user.empty() && !options_.service.password.empty();
}

StatusOr<std::string> Client::RequestToken(Connection& connection,
                                           Cancellation* cancellation) const {
  etcdserverpb::AuthenticateRequest request;
  request.set_name(options_.service.user);
  request.set_password(options_.service.password);
  const CallOptions call = {
      .deadline = NewCallOptions().deadline, .require_leader = true, .cancellation = cancellation};
  etcdserverpb::AuthenticateResponse response;
  Status status = connection.Call("/etcdserverpb.Auth/Authenticate", request, &response, call);
  if (status.message() == "etcdserver: authentication is not enabled") return std::string();
  if (!status.ok()) return status;
  if (!IsValidToken(response.token())) return absl::InternalError("the token is malformed");
  return response.token();
}

CallOptions Client::NewCallOptions() const {
  return {.deadline = SystemClock().Now() + options_.service.request_timeout, .token = token_};
}

std::string Client::Canonical(const std::string& endpoint) const {
  const dial::Target target = dial::TargetOf(endpoint, options_.service);
  return StrCat(target.tls ? "tls " : "plain ", target.address);
}

std::string Client::UrlOf(const std::string& endpoint) const {
  const dial::Target target = dial::TargetOf(endpoint, options_.service);
  // The address is "unix:PATH" or "dns:///HOST:PORT".
  const std::string& address = target.address;
  const char* const separator = target.tls ? "s://" : "://";
  if (address.starts_with("unix:")) {
    return StrCat("unix", separator, address.substr(address.find(':') + 1));
  }
  return StrCat("http", separator, address.substr(address.find("///") + 3));
}

bool Client::IsLocal(const std::string& endpoint) const {
  const std::string address = dial::TargetOf(endpoint, options_.service).address;
  if (address.starts_with("unix:")) return true;
  const StatusOr<HostPort> parts = SplitHostPort(address.substr(address.find("///") + 3));
  if (!parts.ok()) return false;
  const std::string host = CanonicalIp(parts->host).value_or("");
  return parts->host == "localhost" || host == "::1" || host.starts_with("127.");
}

bool Client::UsesTls(const std::string& endpoint) const {
  return dial::TargetOf(endpoint, options_.service).tls;
}

}  // namespace kvorum::ctl
