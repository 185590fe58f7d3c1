#include "api/rpc/stream_registry.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/auth/auth_store.h"

namespace kvorum::api {

using server::Error;

Error WatchRefusal(const server::Server& server) {
  const Error reason = server.SheddingReason();
  return reason == Error::kNoSpace ? Error::kOk : reason;
}

StreamRegistry::Entry::Entry(StreamRegistry* registry, StreamCall* call) : call_(call) {
  registry->streams_.push_back(*this);
  registry->StopIfRequired(*call_);
}

void StreamRegistry::StopIfRequired(StreamCall& call) const {
  if (stopped_ != Error::kOk && (!call.is_finite || finite_ == Finite::kStop)) call.Stop(stopped_);
}

Detached StreamRegistry::StopAll(Error error, Finite finite) {
  const EventLoop::Hold hold(loop_);
  co_await loop_->Switch();
  stopped_ = error;
  finite_ = finite;
  // Stop resumes no coroutine inline, so the list does not change during the loop.
  for (Entry& entry : streams_) StopIfRequired(entry.call());
  monitor_timer_.Cancel();
}

Detached StreamRegistry::StartMonitor(Duration election_timeout,
                                      std::function<void(Duration)> drain,
                                      std::function<void()> on_tick) {
  const EventLoop::Hold hold(loop_);
  co_await loop_->Switch();
  const Duration tick = std::min(election_timeout, kTickMax);
  TimePoint led = SystemClock().Now();
  std::optional<TimePoint> shedding_since;
  TimePoint next_shed;
  while (stopped_ == Error::kOk) {
    const bool ticked = co_await TimerAwaiter(&monitor_timer_, loop_, SystemClock().Now() + tick);
    if (!ticked) break;
    const TimePoint now = SystemClock().Now();
    if (server_->has_leader()) led = now;
    const bool leaderless = now - led >= kLeaderlessTimeouts * election_timeout;
    if (server_->SheddingReason() == Error::kOk) {
      shedding_since.reset();
    } else if (now >= next_shed) {
      next_shed = now + kShedInterval;
      if (!shedding_since) shedding_since = now;
      // GOAWAY comes first, so that the clients reopen their streams on new connections.
      drain(now - *shedding_since);
      StopWatches();
    }
    if (leaderless) StopLeaderless();
    NotifyAuthChange();
    on_tick();
  }
}

void StreamRegistry::StopLeaderless() {
  for (Entry& entry : streams_) {
    if (entry.call().requires_leader) entry.call().Stop(Error::kNoLeader);
  }
}

void StreamRegistry::StopWatches() {
  const Error refusal = WatchRefusal(*server_);
  if (refusal == Error::kOk) return;
  for (Entry& entry : streams_) {
    if (entry.call().is_watch) entry.call().Stop(refusal);
  }
}

void StreamRegistry::NotifyAuthChange() {
  const server::AuthStore& auth = server_->auth();
  // Enabling authentication does not increment the revision, but affects the open streams.
  const uint64_t now = auth.enabled() ? auth.revision() : 0;
  if (std::exchange(users_seen_, now) == now || now == 0) return;
  for (Entry& entry : streams_) {
    if (entry.call().on_users_changed) entry.call().on_users_changed();
  }
}

}  // namespace kvorum::api
