#include "features/activity/activity_service.h"

#include <chrono>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "api/rpc/failed_calls.h"
#include "api/services/waiter_queue.h"
#include "features/activity/activity_recorder.h"
#include "features/activity/sample.h"
#include "mvcc/key_value_view.h"
#include "proto/activity.pb.h"

namespace kvorum::activity {
namespace {

// Ordered by the revision of the next event, so the slowest watcher is first.
using SlowWatchers = std::multimap<Revision, kvorumpb::SlowWatcher>;

// Adds the watch streams of one event loop, and keeps the `limit` slowest. Runs on that loop.
void AddSlowWatchers(api::StreamRegistry& streams, int64_t limit, SlowWatchers* slowest) {
  streams.ForEach([&](const api::StreamCall& stream) {
    if (!stream.watch_backlog) return;
    const api::WatchBacklog backlog = stream.watch_backlog();
    if (backlog.next_event.view().empty()) return;
    const auto event = mvcc::KeyValueView::Parse(backlog.next_event.view());
    if (!event) return;
    if (std::ssize(*slowest) == limit) {
      if (event->mod_revision >= slowest->rbegin()->first) return;
      slowest->erase(std::prev(slowest->end()));
    }
    const api::CallContext& context = stream.context;
    kvorumpb::SlowWatcher watcher;
    *watcher.mutable_client() =
        ToMessage({context.user, context.certificate_name(), context.client_address()});
    watcher.set_watch_id(backlog.watch_id);
    watcher.set_key(std::string(event->key.substr(0, kMaxKeyBytes)));
    watcher.set_queued_bytes(backlog.bytes);
    watcher.set_blocked_milliseconds(backlog.blocked / std::chrono::milliseconds(1));
    slowest->emplace(event->mod_revision, std::move(watcher));
  });
}

// Returns false as soon as the client disconnects or the stream is stopped.
api::Task<bool> SleepWhileOpen(api::StreamCall& call, TimePoint end) {
  if (call.over()) co_return false;
  api::Timer timer;
  call.OnDone([&timer] { timer.Cancel(); });
  const bool elapsed = co_await api::TimerAwaiter(&timer, &call.loop(), end);
  call.OnDone(nullptr);
  co_return elapsed;
}

}  // namespace

ActivityService::ActivityService(const api::ServiceContext& context,
                                 std::deque<api::ServiceLoop>* loops, Monitor* monitor)
    : api::Service(context, "kvorumpb.Activity"), loops_(*loops), monitor_(*monitor) {
  // As a stream, the RPC does not delay a shutdown, and is not logged as a slow request.
  Add(api::StreamMethod{.name = "Sample",
                        .handle = Handler(&ActivityService::Sample),
                        .on_learner = api::OnLearner::kServed,
                        .kind = api::CallKind::kUnary,
                        .required_role = api::RequiredRole::kRoot});
}

api::Task<grpc::Status> ActivityService::Sample(api::StreamCall& call) {
  kvorumpb::ActivityRequest request;
  const grpc::Status read = co_await api::ReadRequest(call, &request);
  if (!read.ok()) co_return read;
  if (const Status valid = Normalize(&request); !valid.ok()) {
    co_return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, std::string(valid.message()));
  }

  activity::Sample sample(request);
  if (!monitor_.Start(&sample)) {
    co_return grpc::Status(grpc::StatusCode::RESOURCE_EXHAUSTED,
                           "etcdserver: too many activity samples are running");
  }
  const auto failed_before = api::FailedKeyRequests();
  const TimePoint begin = SystemClock().Now();
  const TimePoint end = begin + std::chrono::milliseconds(request.duration_milliseconds());
  const bool completed = co_await SleepWhileOpen(call, end);
  monitor_.Stop(&sample);
  if (!completed) co_return api::ToStatus(server::Error::kContextCanceled);
  kvorumpb::ActivityResponse response;
  response.set_elapsed_microseconds((SystemClock().Now() - begin) / std::chrono::microseconds(1));
  for (const auto& [code, total] : api::FailedKeyRequests()) {
    if (total == failed_before.at(code)) continue;
    kvorumpb::FailedRequests& failed = *response.add_failed();
    failed.set_code(code);
    failed.set_count(static_cast<int64_t>(total - failed_before.at(code)));
  }

  SlowWatchers slowest;
  for (api::ServiceLoop& rpcs : loops_) {
    const api::EventLoop::Hold hold(&rpcs.loop);
    co_await rpcs.loop.Switch();
    AddSlowWatchers(rpcs.registry, request.limit(), &slowest);
  }
  interceptors().FillHeader(response.mutable_header());
  for (auto& [next, watcher] : slowest) {
    watcher.set_revisions_behind(response.header().revision() - next.value() + 1);
    *response.add_slow_watchers() = std::move(watcher);
  }
  co_await api::EnterShortReadPool(server());  // If the pool is full, the shards are merged here.
  sample.Report(&response);
  co_await call.loop().Switch();

  // Authentication may have been enabled, or the role revoked, during the sample.
  const server::Error denied = co_await authenticator().Admit(call, api::RequiredRole::kRoot);
  if (denied != server::Error::kOk) co_return api::ToStatus(denied);
  co_return co_await api::Respond(call, response);
}

void Register(api::Registry& registry) {
  auto recorder = std::make_unique<ActivityRecorder>(registry.context.authenticator);
  registry.Add(
      std::make_unique<ActivityService>(registry.context, &registry.loops, &recorder->monitor()));
  registry.Add(std::move(recorder));
}

}  // namespace kvorum::activity
