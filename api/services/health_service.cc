#include "api/services/health_service.h"

#include <utility>

#include "base/log/log.h"

namespace kvorum::api {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

// Lets one Watch stream wait for a status change or its own end. Used on the shared event loop.
class HealthService::Watcher {
 public:
  class Awaiter {
   public:
    explicit Awaiter(Watcher* watcher) : watcher_(watcher) {}
    bool await_ready() const noexcept { return std::exchange(watcher_->woken_, false); }
    void await_suspend(std::coroutine_handle<> self) { watcher_->waiting_ = self; }
    void await_resume() const noexcept { watcher_->woken_ = false; }

   private:
    Watcher* watcher_;
  };

  Watcher(EventLoop* loop, std::unordered_set<Watcher*>* all) : loop_(*loop), all_(*all) {
    all_.insert(this);
  }
  Watcher(const Watcher&) = delete;
  ~Watcher() { all_.erase(this); }

  Awaiter Changed() { return Awaiter(this); }
  // Posts the waiter to the event loop instead of resuming it inline.
  void Wake() {
    woken_ = true;
    if (!waiting_) return;
    const std::coroutine_handle<> handle = std::exchange(waiting_, nullptr);
    loop_.Post({&handle, 1});
  }

 private:
  EventLoop& loop_;
  std::unordered_set<Watcher*>& all_;
  bool woken_ = false;
  std::coroutine_handle<> waiting_;
};

HealthService::HealthService(const ServiceContext& context)
    : Service(context, "grpc.health.v1.Health"), loop_(&context.shared_loop->loop) {
  Add(UnaryMethod{.name = "Check",
                  .handle = Handler(&HealthService::Check),
                  .required_role = RequiredRole::kNone});
  Add(UnaryMethod{.name = "List",
                  .handle = Handler(&HealthService::List),
                  .required_role = RequiredRole::kNone});
  Add(StreamMethod{.name = "Watch",
                   .handle = Handler(&HealthService::Watch),
                   .shares_state = true,
                   .required_role = RequiredRole::kNone});
}

HealthCheckResponse HealthService::Response() const {
  HealthCheckResponse response;
  response.set_status(serving_ ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING);
  return response;
}

void HealthService::SetServing(bool serving) {
  if (serving) {
    LOG_INFO("grpc service status changed", {"service", ""}, {"status", "SERVING"});
  } else {
    LOG_WARN("grpc service status changed", {"service", ""}, {"status", "NOT_SERVING"},
             {"reason", "defrag is active"});
  }
  if (serving_.exchange(serving) != serving) NotifyWatchers();
}

Detached HealthService::NotifyWatchers() {
  const EventLoop::Hold hold(loop_);
  co_await loop_->Switch();
  for (Watcher* watcher : watchers_) watcher->Wake();
}

Task<Reply> HealthService::Check(UnaryCall& call) {
  HealthCheckRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  if (!request.service().empty()) {
    co_return grpc::Status(grpc::StatusCode::NOT_FOUND, "unknown service");
  }
  co_return Response();
}

Task<Reply> HealthService::List(UnaryCall& call) {
  grpc::health::v1::HealthListRequest request;
  const grpc::Status parsed = call.Parse(&request);
  if (!parsed.ok()) co_return parsed;
  grpc::health::v1::HealthListResponse response;
  (*response.mutable_statuses())[""] = Response();
  co_return response;
}

// Sends the status, and then each change. Changes are coalesced for a slow client.
Task<grpc::Status> HealthService::Watch(StreamCall& call) {
  ByteBuffer bytes;
  const bool received = co_await call.Read(&bytes);
  if (!received) co_return grpc::Status::OK;
  HealthCheckRequest request;
  const grpc::Status parsed = call.Parse(bytes, &request);
  if (!parsed.ok()) co_return parsed;
  const bool known = request.service().empty();
  HealthCheckResponse unknown;
  unknown.set_status(HealthCheckResponse::SERVICE_UNKNOWN);

  Watcher watcher(loop_, &watchers_);
  bool over = false;
  call.OnDone([&] {
    over = true;
    watcher.Wake();
  });
  int sent = -1;
  while (!over) {
    const HealthCheckResponse response = known ? Response() : unknown;
    if (response.status() != std::exchange(sent, response.status())) {
      ByteBuffer encoded = Encode(response);
      const bool written = co_await call.Write(&encoded);
      if (!written) break;
    }
    co_await watcher.Changed();
  }
  call.OnDone(nullptr);
  co_return grpc::Status(grpc::StatusCode::CANCELLED, "Stream has ended.");
}

}  // namespace kvorum::api
