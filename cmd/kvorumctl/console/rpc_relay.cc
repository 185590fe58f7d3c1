#include "cmd/kvorumctl/console/rpc_relay.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/go/go_duration.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "cmd/kvorumctl/client/cluster_check.h"
#include "cmd/kvorumctl/client/connection_errors.h"
#include "net/http/rpc_mapping.h"
#include "net/protojson/json_printer.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl::console {
namespace {

using etcdserverpb::WatchResponse;

constexpr Duration kConnectPollInterval = std::chrono::milliseconds(2);
// The time that a slow RPC has in addition to the command timeout. A sample lasts up to a minute.
constexpr Duration kSlowRpcAllowance = std::chrono::minutes(2);

Status ReadWatchResponse(const RpcCall& call, Stream& stream, TimePoint deadline,
                         WatchResponse* response) {
  const Cancellation::Hook hook(&call.cancellation, [&stream] { stream.Cancel(); });
  const StatusOr<bool> received = stream.Read(response, deadline);
  if (received.ok()) return *received ? Status() : absl::DeadlineExceededError("no response");
  if (!IsConnectionFailure(received.status())) return received.status();
  // The usual explanations concern TLS settings, which are correct if a response has arrived.
  return absl::UnavailableError(
      response->has_header()
          ? "the connection to the member was lost"
          : ExplainConnectionError(ToStd(received.status().message()), call.connection.uses_tls()));
}

// Blocks until the socket has accepted `line`, which applies backpressure to the member.
Status WriteWatchLine(http::Exchange& exchange, std::string line) {
  Notification written;
  Status result;
  exchange.Write(std::move(line), [&](const Status& status) {
    result = status;
    written.Notify();
  });
  written.Wait();
  return result;
}

// Writes `response` and all later ones, and returns the error that closes the stream.
Status ForwardWatch(const RpcCall& call, Stream& stream, WatchResponse response, TimePoint deadline,
                    http::Exchange& exchange) {
  while (true) {
    ASSIGN_OR_RETURN(const std::string json, protojson::PrintJson(response));
    RETURN_IF_ERROR(WriteWatchLine(exchange, http::RpcResultLine(json)));
    RETURN_IF_ERROR(ReadWatchResponse(call, stream, deadline, &response));
  }
}

}  // namespace

http::Reply RpcRelay::Call(const RpcCall& call) {
  StatusOr<http::Reply> reply = TryCall(call);
  return reply.ok() ? *std::move(reply) : ErrorReply(reply.status());
}

StatusOr<http::Reply> RpcRelay::TryCall(const RpcCall& call) {
  ASSIGN_OR_RETURN(const auto request, ParseRpcRequest(call.route, call.json));
  const std::unique_ptr<google::protobuf::Message> response(call.route.response->New());
  RETURN_IF_ERROR(Run(call, [&](const CallOptions& options) {
    return call.connection.Call(call.route.method, *request, response.get(), options);
  }));
  ASSIGN_OR_RETURN(std::string json, protojson::PrintJson(*response));
  http::Reply reply = JsonReply(http::kOk, std::move(json));
  if (call.route.response == &etcdserverpb::MemberListResponse::default_instance()) {
    const auto& list = static_cast<const etcdserverpb::MemberListResponse&>(*response);
    if (endpoints_.Verify(call.connection, list.header())) endpoints_.Learn(list);
  } else if (call.route.response == &etcdserverpb::StatusResponse::default_instance()) {
    const auto& status = static_cast<const etcdserverpb::StatusResponse&>(*response);
    endpoints_.Verify(call.connection, status.header());
    if (const auto served = call.connection.server_certificate()) {
      ASSIGN_OR_RETURN(std::string certificate, CertificateHeader(*served));
      reply.headers.emplace_back("X-Console-Certificate", std::move(certificate));
    }
  }
  return reply;
}

void RpcRelay::Watch(const RpcCall& call, http::Exchange& exchange) {
  const TimePoint deadline = SystemClock().Now() + call.headers.timeout.value_or(kLongestWait);
  WatchResponse first;
  const StatusOr<std::unique_ptr<Stream>> stream = OpenWatch(call, &first);
  if (!stream.ok()) {
    http::Reply reply = ErrorReply(stream.status());
    if (!IsConnectionFailure(stream.status())) reply.body = ErrorLine(stream.status());
    return exchange.Respond(std::move(reply));
  }
  exchange.StartResponse(http::kOk, JsonReply(http::kOk, "").headers);
  const Status end = ForwardWatch(call, **stream, std::move(first), deadline, exchange);
  WriteWatchLine(exchange, ErrorLine(end)).IgnoreError();  // The browser may have disconnected.
  exchange.End();
}

StatusOr<std::unique_ptr<Stream>> RpcRelay::OpenWatch(const RpcCall& call, WatchResponse* first) {
  ASSIGN_OR_RETURN(const auto request, ParseRpcRequest(call.route, call.json));
  std::unique_ptr<Stream> stream;
  Status status = Run(call, [&](const CallOptions& options) -> Status {
    first->Clear();
    ASSIGN_OR_RETURN(stream, call.connection.OpenStream(call.route.method, options));
    stream->Write(*request);
    RETURN_IF_ERROR(ReadWatchResponse(call, *stream, options.deadline, first));
    // A member reports a rejected token in a response, and etcd 3.4 calls it "permission denied".
    const std::string& reason = first->cancel_reason();
    const bool rejected = IsTokenRejection(reason) || reason.ends_with("permission denied");
    return rejected ? absl::UnauthenticatedError("etcdserver: invalid auth token") : Status();
  });
  // If a new login has not helped, the page receives the member's own response.
  if (!status.ok() && !(first->canceled() && IsTokenRejection(ToStd(status.message())))) {
    return status;
  }
  return stream;
}

Status RpcRelay::Run(const RpcCall& call, const Attempt& attempt) {
  if (call.route.kind == RpcRoute::Kind::kLogin) {
    RETURN_IF_ERROR(CheckMaySendSecret(call.connection));
    return RunWithToken(call, "", attempt);
  }
  if (!call.headers.token.empty()) return RunWithToken(call, call.headers.token, attempt);
  Status status = RunWithLogin(call, attempt);
  if (!client_.HasPassword() || !IsTokenRejection(ToStd(status.message()))) return status;
  return RunWithLogin(call, attempt);
}

Status RpcRelay::RunWithLogin(const RpcCall& call, const Attempt& attempt) {
  const StatusOr<std::string> token = login_.Token([&] { return LogIn(call); });
  if (token.ok()) {
    Status status = RunWithToken(call, *token, attempt);
    if (client_.HasPassword() && IsTokenRejection(ToStd(status.message()))) login_.Discard(*token);
    return status;
  }
  // Without a token, a member would act for the user in the client certificate instead of --user.
  if (!call.route.is_diagnostic() || !IsNoLeader(token.status())) {
    return token.status();
  }
  const Status status = RunWithToken(call, "", attempt);
  return IsTokenRejection(ToStd(status.message())) ? token.status() : status;
}

Status RpcRelay::RunWithToken(const RpcCall& call, const std::string& token,
                              const Attempt& attempt) const {
  if (!token.empty()) RETURN_IF_ERROR(CheckMaySendSecret(call.connection));
  RETURN_IF_ERROR(AwaitConnection(call));
  if (!token.empty() || !call.route.is_diagnostic()) RETURN_IF_ERROR(Verify(call, call.connection));
  Duration timeout = client_.options().service.request_timeout;
  if (call.route.is_slow()) timeout += kSlowRpcAllowance;
  return attempt({.deadline = SystemClock().Now() + call.headers.timeout.value_or(timeout),
                  .token = token,
                  .require_leader = call.headers.require_leader,
                  .cancellation = &call.cancellation});
}

// Only verified endpoints receive the password. The request's own is tried first, so that no other
// member can delay it. The others are tried if it is unverified, unreachable or a learner.
StatusOr<std::string> RpcRelay::LogIn(const RpcCall& call) {
  RETURN_IF_ERROR(CheckMaySendSecret(call.connection));
  RETURN_IF_ERROR(AwaitConnection(call));
  std::vector<std::string> urls = endpoints_.Verified();
  const auto own = std::ranges::find(urls, call.connection.endpoint());
  if (own != urls.end()) std::rotate(urls.begin(), own, own + 1);
  StatusOr<std::string> token;
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(const std::shared_ptr<Connection> connection, endpoints_.Find(url));
    if (!CheckMaySendSecret(*connection).ok()) continue;
    token = absl::UnavailableError("no endpoint of this cluster can be reached");
    if (!Verify(call, *connection).ok()) continue;
    token = client_.RequestToken(*connection, &call.cancellation);
    if (!IsLearnerRejection(token.status()) && !IsConnectionFailure(token.status())) break;
  }
  return token;
}

Status RpcRelay::AwaitConnection(const RpcCall& call) const {
  if (!call.connection.error().ok()) {
    return absl::UnavailableError(call.connection.error().message());
  }
  const Duration timeout =
      std::min(client_.options().service.dial_timeout, call.headers.timeout.value_or(kLongestWait));
  const TimePoint deadline = SystemClock().Now() + timeout;
  Notification cancelled;
  const Cancellation::Hook hook(&call.cancellation, [&cancelled] { cancelled.Notify(); });
  while (call.connection.Poll() == Connection::State::kConnecting) {
    if (cancelled.WaitFor(kConnectPollInterval)) return absl::CancelledError("context canceled");
    if (SystemClock().Now() >= deadline) {
      return absl::UnavailableError(
          StrCat("no response within the dial timeout of ", FormatGoDuration(timeout)));
    }
  }
  return absl::OkStatus();  // If the connection has failed, the RPC reports the cause.
}

// The check precedes every RPC, because gRPC reconnects unnoticed, possibly to another server.
Status RpcRelay::Verify(const RpcCall& call, Connection& connection) const {
  std::optional<ClusterCheck> check = endpoints_.CheckFor(connection.endpoint());
  if (!check) return absl::OkStatus();
  const Duration timeout = client_.options().service.request_timeout;
  check->deadline = SystemClock().Now() + call.headers.timeout.value_or(timeout);
  check->cancellation = &call.cancellation;
  return CheckCluster(connection, *check);
}

// The page shows a refused endpoint as unreachable, as `kvorumctl status` does.
Status RpcRelay::CheckMaySendSecret(const Connection& connection) const {
  const Status allowed = client_.CheckMaySendToken(connection.endpoint());
  return allowed.ok() ? allowed : absl::UnavailableError(allowed.message());
}

}  // namespace kvorum::ctl::console
