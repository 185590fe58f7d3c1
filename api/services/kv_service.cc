#include "api/services/kv_service.h"

#include <functional>
#include <optional>
#include <utility>

#include "api/rpc/read_size.h"
#include "api/tracing/operation_spans.h"
#include "api/wire/validate.h"
#include "base/serialize.h"
#include "server/apply/compaction_claim.h"
#include "server/auth/permissions.h"

namespace kvorum::api {

using server::Error;

namespace {

// Larger requests are decoded off the event loop. The limit is lower for a txn, because 2 MiB can
// hold a million operations before they are counted. The other requests have no nested messages.
constexpr size_t kLongTxnBytes = 64 << 10;
constexpr size_t kLongFlatRequestBytes = 128 << 10;
// A put with a value this large releases its request bytes while it waits for Raft. The entry can
// then reuse that memory while it is still in the CPU cache.
constexpr size_t kLargeValueBytes = 32 << 10;

// Measures the rows that a Put, DeleteRange or Txn can hold in memory.
std::optional<mvcc::RangeSize> MeasureWrite(server::Server& server,
                                            const etcdserverpb::InternalRaftRequest& request,
                                            int64_t max_keys) {
  if (request.has_put()) return MeasureRead(server, request.put(), max_keys);
  if (request.has_txn()) return MeasureRead(server, request.txn(), max_keys);
  return MeasureRead(server, request.delete_range(), max_keys);
}

Error CheckWritePermission(const server::Permissions& permissions,
                           const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_put()) return permissions.MayPut(request.put());
  if (request.has_txn()) return permissions.MayTxn(request.txn());
  return permissions.MayDelete(request.delete_range());
}

bool NeedsReadIndex(const etcdserverpb::RangeRequest& request) { return !request.serializable(); }
bool NeedsReadIndex(const etcdserverpb::TxnRequest& request) { return !IsSerializable(request); }

Error CheckReadPermission(const server::Server& server, const server::AuthInfo& user,
                          const etcdserverpb::RangeRequest& request) {
  return server.auth().MayRead(user, request.key(), request.range_end());
}

Error CheckReadPermission(const server::Server& server, const server::AuthInfo& user,
                          const etcdserverpb::TxnRequest& request) {
  return server::Permissions(server.auth(), server.lessor(), user).MayTxn(request);
}

Reply Charged(Reply reply, Admission& admission) {
  reply.bytes = admission.reservation().Attach(std::move(reply.bytes));
  reply.charged = true;
  return reply;
}

void ReportRead(ObservedCall& call, const etcdserverpb::RangeRequest& range) {
  call.Notify(&RpcObserver::OnRead, range.key(), range.range_end());
}

void ReportRead(ObservedCall& call, const etcdserverpb::TxnRequest& txn) {
  call.Notify(&RpcObserver::OnReadTxn, txn);
}

}  // namespace

KvService::KvService(const ServiceContext& context)
    : Service(context, "etcdserverpb.KV"),
      ranges_(context.server, context.interceptors, context.budgets) {
  // These handlers check permissions themselves, by key.
  Add(UnaryMethod{.name = "Range",
                  .handle = Handler(&KvService::Range),
                  .on_learner = OnLearner::kHandlerDecides,
                  .long_request_bytes = kLongFlatRequestBytes,
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "Put",
                  .handle = Handler(&KvService::Put),
                  .long_request_bytes = kLongFlatRequestBytes,
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "DeleteRange",
                  .handle = Handler(&KvService::DeleteRange),
                  .long_request_bytes = kLongFlatRequestBytes,
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "Txn",
                  .handle = Handler(&KvService::Txn),
                  .long_request_bytes = kLongTxnBytes,
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{
      .name = "Compact", .handle = Handler(&KvService::Compact), .may_wait_long = true});
  Add(StreamMethod{.name = "RangeStream",
                   .handle = Handler(&KvService::RangeStream),
                   .required_role = RequiredRole::kNone,
                   .is_finite = true});
}

ReadTime KvService::TimeOf(const server::RequestMeter& meter) {
  return {.took = meter.elapsed(), .limit = server().config().warning_apply_duration};
}

// The read index comes first, so that a permission revoked before the read began does not apply.
template <typename Call, typename Request>
Task<Error> KvService::AdmitRead(Call& call, const Request& request, SpanId parent,
                                 server::AuthInfo* user) {
  if (NeedsReadIndex(request)) {
    const OpenSpan wait(call.trace.get(), "read index", parent);
    const Error error = co_await WaitLinearizable(server(), call.loop(), call.deadline());
    if (error != Error::kOk) co_return error;
  } else if (server().SheddingReason() == Error::kEmptyBootstrap) {
    co_return Error::kEmptyBootstrap;  // The response would deny that the cluster's keys exist.
  }
  if (authenticator().enabled()) {
    Error error = co_await authenticator().Identify(call, user);
    const auto check = [&] { return CheckReadPermission(server(), *user, request); };
    if (error == Error::kOk) error = authenticator().Authorize(call.context, user, check);
    if (error != Error::kOk) co_return error;
  }
  ReportRead(call.observed, request);
  co_return Error::kOk;
}

Task<Reply> KvService::Range(UnaryCall& call) {
  etcdserverpb::RangeRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (!request.serializable() && server().is_learner()) co_return Error::kNotSupportedForLearner;
  if (const Error error = CheckRange(request); error != Error::kOk) co_return error;

  const OpenSpan span = OpenRange(call.trace.get(), request);
  server::RequestMeter meter(server::Operation::kRange);
  server::AuthInfo user;
  const Error error = co_await AdmitRead(call, request, span.id(), &user);
  Reply reply = error;
  if (error == Error::kOk) {
    const OpenSpan read(call.trace.get(), "read", span.id());
    reply = co_await ranges_.Range(call, request);
  }
  if (error == Error::kOk || authenticator().IsStale(user)) {
    const auto check = [&] { return CheckReadPermission(server(), user, request); };
    const Error outdated = authenticator().Recheck(call.context, &user, check);
    if (outdated != Error::kOk) reply = outdated;
  }
  if (reply.status.ok()) meter.Succeeded();
  if (reply.status.ok()) {
    call.observed.Notify(&RpcObserver::OnRangeDone, request.key(), reply.bytes.size(),
                         /*last=*/true);
  }
  WarnIfSlowRange(call.context, request, reply, interceptors(), TimeOf(meter));
  co_return reply;
}

Task<grpc::Status> KvService::RangeStream(StreamCall& call) {
  ByteBuffer bytes;
  const bool received = co_await call.Read(&bytes);
  if (!received) co_return ToStatus(Error::kContextCanceled);
  etcdserverpb::RangeRequest request;
  grpc::Status status = call.Parse(bytes, &request);
  if (status.ok()) status = ToStatus(CheckRange(request));
  if (status.ok()) status = CheckRangeStream(request);
  if (!status.ok()) co_return status;
  call.observed.SetKeys(request.key(), request.range_end());
  const OpenSpan span = OpenRangeStream(call.trace.get(), request);
  server::AuthInfo user;
  const Error error = co_await AdmitRead(call, request, span.id(), &user);
  if (error != Error::kOk) co_return ToStatus(error);
  const auto check = [&] { return CheckReadPermission(server(), user, request); };
  const std::function<Error()> recheck = [&] {
    return authenticator().Recheck(call.context, &user, check);
  };
  status = co_await ranges_.RangeStream(call, request, recheck);
  const Error outdated = authenticator().IsStale(user) ? recheck() : Error::kOk;
  co_return outdated == Error::kOk ? status : ToStatus(outdated);
}

Task<Reply> KvService::Put(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_put());
  if (!parsed.ok()) co_return parsed;
  if (request->put().value().size() >= kLargeValueBytes) {
    call.put = std::make_unique<PutSummary>(Summarize(request->put(), call.request.size()));
    call.observed.SetKeys(request->put().key(), {}, /*is_write=*/true);
    // An auth change can make Propose decode the request again.
    if (!authenticator().enabled()) call.request = ByteBuffer();
  }
  const Error error = CheckPut(request->put());
  if (error != Error::kOk) co_return co_await Refuse(server(), call, std::move(request), error);
  co_return co_await Write(call, std::move(request));
}

Task<Reply> KvService::DeleteRange(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_delete_range());
  if (!parsed.ok()) co_return parsed;
  const Error error = CheckDeleteRange(request->delete_range());
  if (error != Error::kOk) co_return error;
  co_return co_await Write(call, std::move(request));
}

Task<Reply> KvService::Txn(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_txn());
  // The parser stops at its depth limit. etcd parses further, and then counts the levels.
  if (NestsDeeperThan(request->txn(), kMaxNestedTxns)) co_return Error::kTooManyOps;
  if (!parsed.ok()) co_return parsed;
  const Error error = CheckTxn(request->txn(), server().config().max_txn_ops);
  if (error != Error::kOk) co_return co_await Refuse(server(), call, std::move(request), error);
  if (IsReadOnly(request->txn())) co_return co_await ReadOnlyTxn(call, request->txn());
  co_return co_await Write(call, std::move(request));
}

// This is not a coroutine, which saves an ordinary write an allocation.
Task<Reply> KvService::Write(UnaryCall& call, RaftRequest request) {
  const auto size = MeasureWrite(server(), *request, kInlineMeasureKeys);
  if (!size || size->bytes > kUnchargedBytes) {
    return WriteWithLargeResponse(call, std::move(request));
  }
  // Like the compaction that follows it, a claim does not wait for its client's other writes.
  if (server::IsCompactionClaim(*request)) return Propose(call, std::move(request));
  return ProposeInTurn(call, std::move(request));
}

// The memory is reserved before the proposal, because an applied write cannot be rejected.
Task<Reply> KvService::WriteWithLargeResponse(UnaryCall& call, RaftRequest request) {
  if (authenticator().enabled()) {
    server::AuthInfo user;
    Error denied = co_await authenticator().Identify(call, &user);
    const server::Permissions permissions(server().auth(), server().lessor(), user);
    const auto check = [&] { return CheckWritePermission(permissions, *request); };
    if (denied == Error::kOk) denied = authenticator().Authorize(call.context, &user, check);
    // An unauthorized request must not hold memory. The apply stage still decides its result.
    if (denied != Error::kOk) co_return co_await ProposeInTurn(call, std::move(request));
  }
  Admission admission(&server(), &budgets(), &call);
  const Admission::Measure measure = [&](int64_t keys) {
    return MeasureWrite(server(), *request, keys);
  };
  const Error error = co_await admission.Reserve(measure, Admission::Encoding::kMessage);
  if (error != Error::kOk) co_return error;
  Reply reply = co_await ProposeInTurn(call, std::move(request));
  co_return Charged(std::move(reply), admission);
}

Task<Reply> KvService::ReadOnlyTxn(UnaryCall& call, const etcdserverpb::TxnRequest& request) {
  const OpenSpan span = OpenTxn(call.trace.get(), request, /*read_only=*/true);
  server::AuthInfo user;
  const Error rejected = co_await AdmitRead(call, request, span.id(), &user);
  if (rejected != Error::kOk) co_return rejected;
  const OpenSpan read(call.trace.get(), "read", span.id());
  // Unlike in Range, the latency excludes the read index wait.
  server::RequestMeter meter(server::Operation::kReadonlyTxn);
  etcdserverpb::TxnResponse response;
  std::optional<Error> error = server().ReadOnlyTxnInMemory(request, &response);
  if (!error && server().RefusesDiskReads()) co_return Error::kDiskStalled;
  Admission admission(&server(), &budgets(), &call);
  const int64_t cached_bytes = error ? static_cast<int64_t>(response.ByteSizeLong()) : 0;
  bool reserved = cached_bytes > kUnreservedBytes;
  if (reserved && !admission.TryReserve({.rows = 1, .bytes = cached_bytes})) error.reset();
  if (!error) {
    reserved = true;
    response = etcdserverpb::TxnResponse();  // A request must not hold rows while it waits.
    const Admission::Measure measure = [&](int64_t keys) {
      return MeasureRead(server(), request, keys);
    };
    error = co_await admission.Admit(measure, Admission::Encoding::kMessage);
    if (*error == Error::kOk) error = server().ReadOnlyTxn(request, &response);
  }
  WarnIfSlowTxn(call.context, request, *error, response, TimeOf(meter));
  const auto check = [&] { return CheckReadPermission(server(), user, request); };
  Error outdated = authenticator().Recheck(call.context, &user, check);
  // As in etcd, a txn that names no key requires no user.
  if (outdated == Error::kUserEmpty) outdated = check();
  if (outdated != Error::kOk) error = outdated;
  if (*error != Error::kOk) co_return *error;
  meter.Succeeded();
  call.observed.Notify(&RpcObserver::OnReadTxnDone, request, response);
  interceptors().FillHeader(response.mutable_header());
  if (!reserved) co_return response;
  co_return Charged(response, admission);
}

// With physical = true, the response waits until all compactions so far are physically complete.
// That also applies to an error about the revision.
Task<Reply> KvService::Compact(UnaryCall& call) {
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  const grpc::Status parsed = call.Parse(request->mutable_compaction());
  if (!parsed.ok()) co_return parsed;
  const bool physical = request->compaction().physical();
  Reply reply = co_await Propose(call, std::move(request));
  const bool about_revision = reply.status.error_code() == grpc::StatusCode::OUT_OF_RANGE;
  if (physical && (reply.status.ok() || about_revision)) {
    const OpenSpan span(call.trace.get(), "physical compaction");
    const auto start = [this](server::Waiter* waiter) { server().WaitCompacted(waiter); };
    const auto abandon = [this](server::Waiter* waiter) { return server().Abandon(waiter); };
    const Error error = co_await WaitWithClient(call, start, abandon);
    if (error != Error::kOk) co_return error;
  }
  co_return reply;
}

}  // namespace kvorum::api
