#include "api/rpc/service.h"

#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <utility>

#include "api/rpc/admission.h"
#include "api/rpc/repeatable_error.h"
#include "api/rpc/request_stats.h"
#include "api/rpc/response_compressor.h"
#include "api/tracing/tracer.h"
#include "api/transport/grpc_headers.h"
#include "api/wire/message_budget.h"
#include "server/apply/applier.h"

namespace kvorum::api {
namespace {

constexpr Duration kHeldWatchInterval = std::chrono::milliseconds(100);
// clientv3 repeats a read 25 ms after Unavailable, up to 100 times.
constexpr Duration kRefusalPause = std::chrono::milliseconds(500);

// Returns whether clients of the method send any number of requests instead of exactly one.
bool IsClientStreaming(const std::string& service, const std::string& method) {
  const google::protobuf::MethodDescriptor* const found =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(service + "." + method);
  return found != nullptr && found->client_streaming();
}

bool HasOutdatedUser(const grpc::Status& status) {
  return !status.ok() &&
         (status.error_message() == DescribeError(server::Error::kAuthOldRevision).text ||
          status.error_message() == DescribeError(server::Error::kUserEmpty).text);
}

// Decodes the RPC's request once more, which saves every write a copy. Returns null if the handler
// has released it, or if requests of this kind are applied regardless of their auth revision.
RaftRequest DecodeWriteAgain(const UnaryCall& call, server::RequestKind kind) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  google::protobuf::MessageLite* write = nullptr;
  if (kind == server::RequestKind::kPut) write = request->mutable_put();
  if (kind == server::RequestKind::kDeleteRange) write = request->mutable_delete_range();
  if (kind == server::RequestKind::kTxn) write = request->mutable_txn();
  if (kind == server::RequestKind::kLeaseRevoke) write = request->mutable_lease_revoke();
  if (write == nullptr || call.request.size() == 0 || !call.Parse(write).ok()) return nullptr;
  return request;
}

// Counts an RPC as unfinished, and keeps the event loop on which it arrived running.
class RunningCall {
 public:
  explicit RunningCall(ServiceLoop* home) : hold_(&home->loop), home_(*home) { ++home_.calls; }
  RunningCall(const RunningCall&) = delete;
  ~RunningCall() { --home_.calls; }

 private:
  const EventLoop::Hold hold_;
  ServiceLoop& home_;
};

// Waits for the election that is under way, if any. Returns kNoLeader if it does not end in time.
// A read index round completes as soon as there is a leader, so the request does not poll.
Task<server::Error> AwaitElection(server::Server& server, EventLoop& loop, TimePoint deadline) {
  if (const Duration wait = server.LeaderWait(); wait > Duration::zero()) {
    const TimePoint until = std::min(deadline, SystemClock().Now() + wait);
    (void)co_await WaitLinearizable(server, loop, until);
    co_await loop.Switch();
  }
  if (!server.has_leader()) co_return server::Error::kNoLeader;
  co_return SystemClock().Now() < deadline ? server::Error::kOk : server::Error::kDeadlineExceeded;
}

}  // namespace

Service::Service(const ServiceContext& context, std::string full_name)
    : context_(context), full_name_(std::move(full_name)) {}

void Service::Add(UnaryMethod method) {
  unary_metrics_.emplace_back();
  unary_.push_back(std::move(method));
}

void Service::Add(StreamMethod method) {
  stream_metrics_.emplace_back();
  streams_.push_back(std::move(method));
}

void Service::AddTo(Routes* routes) {
  for (size_t method = 0; method < unary_.size(); ++method) {
    routes->Add(PathOf(unary_[method].name), {.service = this, .method = method});
  }
  for (size_t method = 0; method < streams_.size(); ++method) {
    routes->Add(PathOf(streams_[method].name),
                {.service = this, .method = method, .is_stream = true});
  }
}

Detached Service::ServeUnary(ServiceLoop* home, size_t method, std::shared_ptr<ServerStream> stream,
                             ReceivedMessage request) {
  const RunningCall running(home);
  EventLoop* const loop = &home->loop;
  Expand(stream->context().encoding, context_.max_request_bytes, &request);
  const grpc::Status received = request.refusal;
  UnaryCall call(loop, &stream->context(), std::move(request));
  call.stream = stream;
  call.observed.Begin(interceptors().observers(), full_name_, unary_[method].name);
  const WholeMessage message(context_.messages, call.request.size());
  if (unary_[method].may_wait_long) {
    stream->Bind(loop);
    stream->NotifyWhenOver(&call.client.emplace());
    call.client->WatchDeadline(loop, call.deadline());
  }
  const TimePoint begin = SystemClock().Now();
  if (context_.tracer != nullptr) {
    const std::string path = PathOf(unary_[method].name);
    call.trace = context_.tracer->Begin(call.context, path, /*is_stream=*/false);
  }
  Reply reply = co_await Serve(method, call, received);
  call.observed.Notify(&RpcObserver::OnEnd, reply.status, call.request);
  const TimePoint responded = SystemClock().Now();
  LogIfSlow(method, call, reply, responded - begin);
  if (!reply.charged && reply.bytes.size() > size_t{kUnchargedBytes}) {
    // The size of this response was not known in advance. The session charges smaller ones.
    ResponseBudget::Reservation reservation(call.context.client.get());
    reservation.Force(&budgets().range_reads);
    reply.bytes = reservation.Attach(std::move(reply.bytes));
  }
  if (reply.status.error_code() == grpc::UNAVAILABLE && IsGoClient(call.context) &&
      WatchRefusal(server()) != server::Error::kOk) {
    co_await loop->Switch();
    co_await Sleep(*loop, kRefusalPause);
  }
  if (reply.status.ok()) {
    if (RespondsWithGzip(call.context)) {
      reply.bytes = co_await context_.compressor->Compress(std::move(reply.bytes), *stream);
    }
    stream->Respond(std::move(reply.bytes));
  } else {
    stream->Finish(reply.status);
  }
  if (call.trace != nullptr) call.trace->End(reply.status, responded);
  if (!call.client) co_return;
  co_await loop->Switch();
  co_await call.client->End();
}

// The method's metrics do not count RPCs that the interceptors reject, or whose message
// was rejected earlier with the status `received`.
Task<Reply> Service::Serve(size_t method, UnaryCall& call, const grpc::Status& received) {
  if (!received.ok()) co_return received;
  const UnaryMethod& served = unary_[method];
  if (call.request.size() > served.long_request_bytes) {
    co_await EnterShortReadPool(server());  // If the pool is full, the request is decoded here.
  }
  if (call.deadline() != TimePoint::max() && SystemClock().Now() >= call.deadline()) {
    co_return server::Error::kDeadlineExceeded;
  }
  server::Error refused =
      context_.interceptors->Check(call.context, CallKind::kUnary, served.on_learner);
  if (refused == server::Error::kNoLeader) {
    refused = co_await AwaitElection(server(), call.loop(), call.deadline());
  }
  if (refused != server::Error::kOk) co_return refused;
  if (MustBeRepeated(server(), call.context) &&
      (full_name_ == "etcdserverpb.KV" || full_name_ == "etcdserverpb.Lease")) {
    co_return RepeatableError();
  }
  const MethodMetrics& counts = MetricsOf(served.name, &unary_metrics_[method]);
  const TimePoint began = counts.Begin();
  counts.OnReceived(call.request.size());
  Reply reply;
  if (served.required_role != RequiredRole::kNone && authenticator().enabled()) {
    reply = co_await authenticator().Admit(call, served.required_role);
  }
  if (reply.status.ok()) reply = co_await served.handle(call);
  counts.OnSent(reply.status.ok() ? reply.bytes.size() : 0);
  counts.OnHandled(reply.status.error_code(), began);
  co_return reply;
}

// This is not a coroutine, which saves a frame per write while authentication is disabled. A write
// with a certificate may need its user even then, because `auth enable` can overtake it.
Task<Reply> Service::Propose(UnaryCall& call, RaftRequest request, Admission* admission) {
  if (authenticator().enabled() || !call.context.certificate_name().empty()) {
    return ProposeAsUser(call, std::move(request), admission);
  }
  return api::Propose(server(), interceptors(), call, std::move(request));
}

Task<Reply> Service::ProposeInTurn(UnaryCall& call, RaftRequest request) {
  Admission admission(&server(), &budgets(), &call);
  const server::Error error = co_await admission.ReserveProposal(*request);
  if (error != server::Error::kOk) co_return error;
  Reply reply = co_await Propose(call, std::move(request), &admission);
  // An unknown lease is noticed only when the entry is applied.
  if (reply.status.ok() || reply.status.error_code() == grpc::NOT_FOUND) admission.OnApplied();
  co_return reply;
}

Task<Reply> Service::ProposeAsUser(UnaryCall& call, RaftRequest request, Admission* admission) {
  server::AuthInfo user;
  const server::Error error = co_await authenticator().Identify(call, &user);
  if (error != server::Error::kOk) co_return error;
  const server::RequestKind kind = server::KindOf(*request);
  StaleWriteRetry retry(&authenticator(), &call.context, server().config().request_timeout());
  for (;;) {
    SetUser(user, request.get());
    Reply reply = co_await api::Propose(server(), interceptors(), call, std::move(request));
    if (!HasOutdatedUser(reply.status) || (call.stream != nullptr && call.stream->cancelled()) ||
        !retry.Next(&user)) {
      co_return reply;
    }
    request = DecodeWriteAgain(call, kind);
    if (request == nullptr) co_return reply;
    if (admission != nullptr) admission->OnProposedAgain();
  }
}

void Service::LogIfSlow(size_t method, const UnaryCall& call, const Reply& reply,
                        Duration spent) const {
  if (!WantsCallStats(spent, server().config().warning_unary_request_duration)) return;
  const std::string path = PathOf(unary_[method].name);
  LogCallStats({.method = path,
                .remote = call.context.client->remote_address,
                .user = call.context.user,
                .certificate = call.context.certificate_name(),
                .started = SystemClock().WallNow() - spent,
                .spent = spent,
                .request = &call.request,
                .put = call.put.get(),
                .response = &reply.bytes,
                .range_count = reply.count});
}

const MethodMetrics& Service::MetricsOf(const std::string& method, LazyMetrics* lazy) {
  std::call_once(lazy->once, [&] { lazy->metrics.emplace(full_name_, method); });
  return *lazy->metrics;
}

Detached Service::ServeStream(ServiceLoop* home, size_t method,
                              std::shared_ptr<ServerStream> stream) {
  const StreamMethod& served = streams_[method];
  const RunningCall running(home);
  ServiceLoop* const host = served.shares_state ? context_.shared_loop : home;
  EventLoop* const own = &host->loop;
  const EventLoop::Hold hold(own);
  if (host != home) co_await own->Switch();
  StreamCall call(own, std::move(stream), context_.max_request_bytes);
  call.observed.Begin(interceptors().observers(), full_name_, served.name);
  if (RespondsWithGzip(call.context)) call.compressor = context_.compressor;
  call.StopAtDeadline();
  if (context_.tracer != nullptr) {
    const std::string path = PathOf(served.name);
    call.trace = context_.tracer->Begin(call.context, path, /*is_stream=*/true);
  }

  server::Error refused =
      context_.interceptors->Check(call.context, served.kind, served.on_learner);
  if (refused == server::Error::kNoLeader) {
    refused = co_await AwaitElection(server(), *own, call.deadline());
  }
  grpc::Status status = ToStatus(refused);
  TimePoint began;
  if (status.ok()) {
    call.is_finite = served.is_finite;
    call.is_watch = served.is_watch;
    call.requires_leader = RequiresLeader(call.context);
    const StreamRegistry::Entry entry(&host->registry, &call);
    call.counts = &MetricsOf(served.name, &stream_metrics_[method]);
    began = call.counts->Begin();
    // A watch must not begin at a stale revision. The registry ends it unless the member recovers.
    while (call.is_watch && !call.over() && WatchRefusal(server()) != server::Error::kOk) {
      co_await Sleep(*own, kHeldWatchInterval);
    }
    if (served.required_role != RequiredRole::kNone && authenticator().enabled()) {
      status = ToStatus(co_await authenticator().Admit(call, served.required_role));
      co_await own->Switch();
    }
    if (status.ok()) status = co_await served.handle(call);
    if (call.closed_without_request() && !IsClientStreaming(full_name_, served.name)) {
      status = MissingRequest(served.kind == CallKind::kUnary);
    }
    if (served.kind == CallKind::kUnary && !status.ok()) call.counts->OnSent(0);
  }
  call.observed.Notify(&RpcObserver::OnEnd, call.FinalStatus(status), ByteBuffer());
  co_await call.End(status);
  if (call.counts != nullptr) call.counts->OnHandled(call.Outcome(status), began);
  if (call.trace != nullptr)
    call.trace->End(grpc::Status(call.Outcome(status), status.error_message()), {});
}

}  // namespace kvorum::api
