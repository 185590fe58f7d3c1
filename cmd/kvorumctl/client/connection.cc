#include "cmd/kvorumctl/client/connection.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <google/protobuf/message_lite.h>
#include <grpc/grpc_security_constants.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <utility>

#include "base/go/go_duration.h"
#include "base/strings.h"
#include "cmd/kvorumctl/client/connection_errors.h"
#include "net/dial/channels.h"
#include "net/dial/rpc_timeout.h"
#include "proto/health.pb.h"

namespace kvorum::ctl {
namespace {

using google::protobuf::MessageLite;

constexpr int kPortMax = 65535;
// An RPC on a failed channel returns at once, unless the channel has just started to reconnect.
constexpr Duration kFailedCallTimeout = std::chrono::seconds(1);
// A restarted member may have a new address. By default, gRPC resolves a name only every 30 s.
constexpr int kResolveIntervalMs = 2000;

// gRPC would use port 443 if there is none, whereas etcdctl fails.
Status CheckTcpAddress(const std::string& address) {
  if (!std::ranges::all_of(address, [](char c) { return absl::ascii_isgraph(c); })) {
    return absl::InvalidArgumentError("invalid character in address");
  }
  int port = 0;
  if (!absl::SimpleAtoi(address.substr(address.rfind(':') + 1), &port)) {
    return absl::InvalidArgumentError("missing port in address");
  }
  return port > 0 && port <= kPortMax ? Status() : absl::InvalidArgumentError("invalid port");
}

StatusOr<std::shared_ptr<grpc::Channel>> OpenEndpoint(const std::string& endpoint,
                                                      const ClientOptions& options) {
  constexpr std::string_view kUnix = "unix:";
  dial::Options service = options.service;
  const dial::Target target = dial::TargetOf(endpoint, service);
  if (!target.address.starts_with(kUnix)) {
    RETURN_IF_ERROR(CheckTcpAddress(target.address));
  } else if (target.tls && service.server_name.empty()) {
    // As in etcdctl, the certificate must be valid for the socket's file name.
    const std::string path = target.address.substr(kUnix.size());
    service.server_name = path.substr(path.rfind('/') + 1);
  }
  grpc::ChannelArguments arguments;
  arguments.SetMaxSendMessageSize(options.max_request_bytes);
  arguments.SetMaxReceiveMessageSize(options.max_response_bytes);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kResolveIntervalMs);
  // Otherwise channels to one endpoint share a socket, which a load balancer sends to one member.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return dial::OpenChannel(endpoint, service, arguments);
}

std::string PeerCertificatePem(const grpc::ClientContext& context) {
  const std::shared_ptr<const grpc::AuthContext> peer = context.auth_context();
  if (peer == nullptr) return "";
  const auto pems = peer->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return pems.empty() ? "" : std::string(pems.front().data(), pems.front().size());
}

void AddMetadata(const CallOptions& options, grpc::ClientContext* context) {
  if (!options.token.empty()) context->AddMetadata("token", options.token);
  if (options.require_leader) context->AddMetadata("hasleader", "true");
}

}  // namespace

bool IsNoLeader(const Status& status) { return status.message() == "etcdserver: no leader"; }

bool IsLearnerRejection(const Status& status) {
  return ToStd(status.message()).ends_with("not supported for learner");
}

bool IsConnectionFailure(const Status& status) {
  return absl::IsUnavailable(status) && !ToStd(status.message()).starts_with("etcdserver: ");
}

bool NeedsLogin(const Status& status) {
  return status.message() == "etcdserver: invalid auth token" ||
         status.message() == "etcdserver: revision of auth store is old";
}

Connection::Connection(std::string endpoint, const ClientOptions& options)
    : endpoint_(std::move(endpoint)), tls_(dial::TargetOf(endpoint_, options.service).tls) {
  StatusOr<std::shared_ptr<grpc::Channel>> channel = OpenEndpoint(endpoint_, options);
  error_ = channel.status();
  if (channel.ok()) channel_ = *std::move(channel);
}

Connection::State Connection::Poll() {
  if (!error_.ok()) return State::kFailed;
  switch (channel_->GetState(/*try_to_connect=*/true)) {
    case GRPC_CHANNEL_READY:
      return State::kReady;
    case GRPC_CHANNEL_IDLE:
    case GRPC_CHANNEL_CONNECTING:
      return State::kConnecting;
    default:
      return State::kFailed;
  }
}

void Connection::FinishDialing(Duration dial_timeout) {
  const State state = Poll();
  if (state == State::kReady || !error_.ok()) return;
  Status cause = absl::UnavailableError(
      StrCat("no response within the dial timeout of ", FormatGoDuration(dial_timeout)));
  if (state == State::kFailed) {
    // gRPC reveals why a channel has failed only in the status of an RPC.
    const grpc::health::v1::HealthCheckRequest request;
    grpc::health::v1::HealthCheckResponse response;
    cause = Call("/grpc.health.v1.Health/Check", request, &response,
                 {.deadline = SystemClock().Now() + kFailedCallTimeout});
    if (Poll() == State::kReady) return;  // A retry has succeeded meanwhile.
  }
  if (!cause.ok()) Close(cause);
}

void Connection::Close(Status error) {
  error_ = std::move(error);
  channel_ = nullptr;
}

Status Connection::Call(const std::string& method, const MessageLite& request,
                        MessageLite* response, const CallOptions& options) {
  RETURN_IF_ERROR(error_);
  grpc::ClientContext context;
  AddMetadata(options, &context);
  const dial::RpcTimeout timeout(channel_.get(), &context,
                                 std::max(options.deadline - SystemClock().Now(), Duration(0)));
  const Cancellation::Hook hook(options.cancellation, [&context] { context.TryCancel(); });
  grpc::CompletionQueue queue;
  grpc::TemplatedGenericStub<MessageLite, MessageLite> stub(channel_);
  const auto call = stub.PrepareUnaryCall(&context, method, request, &queue);
  grpc::Status status;
  call->StartCall();
  call->Finish(response, &status, &status);
  queue.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  bool parsed = false;
  while (queue.Next(&tag, &ok)) parsed = ok;

  if (status.ok()) {
    // gRPC leaves the status OK and `response` incomplete, for example after invalid UTF-8.
    if (!parsed) return absl::InternalError("the response is malformed");
    absl::MutexLock lock(&mutex_);
    if (tls_) certificate_pem_ = PeerCertificatePem(context);
    return absl::OkStatus();
  }
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  const std::string message = status.error_message();
  if (message.starts_with("etcdserver: ") || message.starts_with("kvorum: "))
    return {code, message};
  if (code == absl::StatusCode::kDeadlineExceeded || code == absl::StatusCode::kCancelled) {
    return absl::DeadlineExceededError("no response within the command timeout");
  }
  if (code != absl::StatusCode::kUnavailable) return {code, message};
  return absl::UnavailableError(ExplainConnectionError(message, tls_));
}

StatusOr<std::unique_ptr<Stream>> Connection::OpenStream(const std::string& method,
                                                         const CallOptions& options) {
  RETURN_IF_ERROR(error_);
  auto context = std::make_unique<grpc::ClientContext>();
  AddMetadata(options, context.get());
  return Stream::Start(channel_, std::move(context), method);
}

std::optional<tls::Validity> Connection::server_certificate() const {
  std::string pem;
  {
    absl::MutexLock lock(&mutex_);
    pem = certificate_pem_;
  }
  if (pem.empty()) return std::nullopt;
  const auto certificates = tls::ParseValidities(pem);
  if (!certificates.ok()) return std::nullopt;
  return certificates->front();
}

}  // namespace kvorum::ctl
