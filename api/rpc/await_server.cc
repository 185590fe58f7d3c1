#include "api/rpc/await_server.h"

#include <type_traits>
#include <utility>
#include <variant>

#include "api/tracing/operation_spans.h"
#include "server/conditions.h"

namespace kvorum::api {

using server::Error;

namespace {

Reply ToReply(const Interceptors& interceptors, server::ApplyResponse& response) {
  return std::visit(
      [&](auto& message) -> Reply {
        if constexpr (std::is_same_v<std::decay_t<decltype(message)>, std::monostate>) {
          return Error::kInternal;
        } else {
          interceptors.FillHeader(message.mutable_header());
          return message;
        }
      },
      response);
}

// A write's response with more records or bytes is encoded on the read pool, not on an event loop.
constexpr int64_t kMaxInlineRecords = 1000;
constexpr size_t kMaxInlineEncodedBytes = 4 << 20;

int64_t CountRecords(const etcdserverpb::TxnResponse& txn) {
  int64_t records = 0;
  for (const etcdserverpb::ResponseOp& op : txn.responses()) {
    records += op.response_range().kvs_size() + op.response_delete_range().prev_kvs_size();
    if (op.response_put().has_prev_kv()) ++records;
    if (op.has_response_txn()) records += CountRecords(op.response_txn());
  }
  return records;
}

bool IsLarge(int64_t records, const google::protobuf::MessageLite& response) {
  return records > kMaxInlineRecords ||
         (records > 1 && response.ByteSizeLong() > kMaxInlineEncodedBytes);
}

bool IsLarge(const server::ApplyResponse& response) {
  const auto* txn = std::get_if<etcdserverpb::TxnResponse>(&response);
  if (txn != nullptr) return IsLarge(CountRecords(*txn), *txn);
  const auto* deleted = std::get_if<etcdserverpb::DeleteRangeResponse>(&response);
  return deleted != nullptr && IsLarge(deleted->prev_kvs_size(), *deleted);
}

// Resumes the awaiting coroutine on a pool. `run` submits work, and returns false if the pool is
// full.
template <typename Run>
class PoolSwitch {
 public:
  explicit PoolSwitch(Run run) : run_(run) {}
  bool await_ready() const noexcept { return false; }
  // The coroutine frame may be destroyed once the pool has the work, so `entered_` is written only
  // on failure.
  bool await_suspend(std::coroutine_handle<> self) {
    if (run_([self] { self.resume(); })) return true;
    entered_ = false;
    return false;
  }
  Error await_resume() const noexcept { return entered_ ? Error::kOk : Error::kTooManyRequests; }

 private:
  Run run_;
  bool entered_ = true;
};

// Without a requester, a lost write would be repeated after its client has cancelled it.
void SetClient(UnaryCall& call, server::ProposalWaiter* wait) {
  wait->caller = call.observed.CallerForProposal();
  wait->requester = call.stream;
}

}  // namespace

Task<Reply> Propose(server::Server& server, const Interceptors& interceptors, UnaryCall& call,
                    RaftRequest request) {
  for (const std::unique_ptr<WriteCheck>& check : interceptors.write_checks()) {
    if (check->SurelyPasses(*request)) continue;
    grpc::Status refusal;
    const Error error = co_await check->Check(call.loop(), call.deadline(), *request, &refusal);
    if (error == Error::kRefused) co_return refusal;
    if (error != Error::kOk) co_return error;
  }
  WaitFor<server::ProposalWaiter> wait(call.loop());
  SetClient(call, &wait);
  const TimePoint deadline = call.deadline();
  const std::unique_ptr<WriteSpan> span = WriteSpan::Open(call.trace.get(), *request);
  if (span != nullptr) wait.times = &span->times;
  co_await wait.Until([&] { server.Propose(std::move(request), deadline, &wait); });
  if (wait.error != Error::kOk) co_return wait.error;
  // The write is applied, so a full pool must not fail it: the response is then encoded here.
  if (IsLarge(wait.response)) co_await EnterReadPool(server);
  call.observed.Notify(&RpcObserver::OnWriteDone, call, wait.response);
  co_return ToReply(interceptors, wait.response);
}

Task<Error> ProposeUnchecked(server::Server& server, UnaryCall& call, RaftRequest request) {
  WaitFor<server::ProposalWaiter> wait(call.loop());
  SetClient(call, &wait);
  co_await wait.Until([&] { server.Propose(std::move(request), call.deadline(), &wait); });
  co_return wait.error;
}

Task<Reply> Refuse(server::Server& server, UnaryCall& call, RaftRequest request, Error malformed) {
  WaitFor<server::ProposalWaiter> wait(call.loop());
  const TimePoint deadline = call.deadline();
  co_await wait.Until([&] { server.Refuse(*request, malformed, deadline, &wait); });
  co_return wait.error;
}

Task<Error> WaitLinearizable(server::Server& server, EventLoop& loop, TimePoint deadline) {
  if (server.ReadIndexNow()) co_return Error::kOk;
  WaitFor<server::Waiter> wait(loop);
  co_await wait.Until([&] { server.ReadIndex(deadline, &wait); });
  // One read index round can release any number of reads, which may then run on the loop.
  if (wait.error == Error::kOk) co_await loop.Pace();
  co_return wait.error;
}

Task<Error> WaitWithClient(UnaryCall& call, std::function<void(server::Waiter*)> start,
                           std::function<bool(server::Waiter*)> abandon) {
  WaitFor<server::Waiter> wait(call.loop());
  // The coroutine is not resumed before this lambda has returned.
  co_await wait.Until([&] {
    start(&wait);
    call.client->OnGone([&] { return abandon(&wait); },
                        [&](Error reason) {
                          wait.error = reason;
                          server::Waiter* const one[] = {&wait};
                          wait.resumer().Resume(one);
                        });
  });
  call.client->Clear();
  co_return wait.error;
}

Task<bool> Sleep(EventLoop& loop, Duration duration) {
  Timer timer;
  co_return co_await TimerAwaiter(&timer, &loop, SystemClock().Now() + duration);
}

Task<void> RefreshDiskConditions(server::Server& server, EventLoop& loop) {
  // The kubelet probes as often as every second, and needs no login.
  constexpr Duration kMaxAge = std::chrono::seconds(10);
  while (!server.ProbeDisks(kMaxAge).empty()) {
    const bool slept = co_await Sleep(loop, kDiskPollInterval);
    if (!slept) break;
  }
}

Task<Error> EnterReadPool(server::Server& server) {
  const auto run = [&server](auto work) { return server.RunOnReadPool(work); };
  co_return co_await PoolSwitch(run);
}

Task<Error> EnterShortReadPool(server::Server& server) {
  const auto run = [&server](auto work) { return server.RunOnShortReadPool(work); };
  co_return co_await PoolSwitch(run);
}

Task<Error> EnterLowPriorityPool(server::Server& server) {
  const auto run = [&server](auto work) { return server.RunLowPriority(work); };
  co_return co_await PoolSwitch(run);
}

Task<Error> EnterPool(WorkerPool& pool) {
  const auto run = [&pool](auto work) { return pool.Run(work); };
  co_return co_await PoolSwitch(run);
}

}  // namespace kvorum::api
