#include "api/services/keep_alive_pipeline.h"

#include <utility>

#include "api/rpc/await_server.h"
#include "api/rpc/repeatable_error.h"
#include "api/tracing/operation_spans.h"

namespace kvorum::api {

using server::Error;

Task<bool> KeepAlivePipeline::WaitForCapacity() {
  while (!queue_.empty() && (repeating_ || queue_.size() >= kMaxPerStream || ahead_ >= kMaxAhead)) {
    co_await Flushed();
  }
  repeating_ = false;
  co_return !ended_;
}

void KeepAlivePipeline::Add(etcdserverpb::LeaseKeepAliveResponse response) {
  queue_.emplace_back().response = std::move(response);
  Renew(&queue_.back());
}

Task<void> KeepAlivePipeline::Drain() {
  while (!queue_.empty()) co_await Flushed();
}

Detached KeepAlivePipeline::Renew(Renewal* renewal) {
  const bool is_ahead = renewal != &queue_.front();
  if (is_ahead) ++ahead_;
  renewal->running = true;
  WaitFor<server::LeaseRenewWaiter> wait(call_.executor());
  {
    const LeaseId id(renewal->response.id());
    const OpenSpan span = OpenLeaseRenewal(call_.trace.get(), id.value());
    co_await wait.Until([&] { server_.LeaseRenew(id, call_.deadline(), &wait); });
  }
  if (is_ahead) --ahead_;
  renewal->running = false;
  renewal->completed = clock_.Now();
  renewal->error = wait.error == Error::kLeaseNotFound ? Error::kOk : wait.error;
  renewal->response.set_ttl(wait.error == Error::kOk ? wait.ttl_seconds : 0);
  if (!flushing_) Flush();
}

// A renewal stays in the queue until its write has completed, so Drain also waits for that.
Detached KeepAlivePipeline::Flush() {
  flushing_ = true;
  while (!queue_.empty() && !queue_.front().running) {
    const Renewal& next = queue_.front();
    if (!ended_ && next.error == Error::kStopped && MustBeRepeated(server_, call_.context)) {
      // clientv3's KeepAliveOnce repeats the request without a pause of its own.
      co_await Sleep(call_.loop(), std::chrono::milliseconds(25));
      call_.Stop(RepeatableError());
    }
    if (!ended_ && next.error != Error::kOk) call_.Stop(next.error);
    ended_ = ended_ || call_.over();
    if (!ended_ && IsStale(next)) {
      RepeatStale();
      continue;
    }
    if (!ended_) {
      ByteBuffer encoded = Encode(next.response);
      const bool sent = co_await call_.Write(&encoded);
      ended_ = !sent;
    }
    queue_.pop_front();
  }
  flushing_ = false;
  if (waiting_ != nullptr) call_.loop().Post(std::exchange(waiting_, nullptr), true);
}

bool KeepAlivePipeline::IsStale(const Renewal& renewal) const {
  return !renewal.running && renewal.response.ttl() > 0 &&
         clock_.Now() - renewal.completed > kMaxResultAge;
}

void KeepAlivePipeline::RepeatStale() {
  repeating_ = true;
  for (Renewal& renewal : queue_) {
    if (IsStale(renewal)) Renew(&renewal);
    if (ahead_ >= kMaxAhead) break;
  }
}

}  // namespace kvorum::api
