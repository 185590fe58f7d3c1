#include "api/services/key_watch.h"

#include <utility>

namespace kvorum::api {

using server::Error;

KeyWatch::KeyWatch(StreamCall* call, const ServiceContext& services)
    : call_(*call),
      queue_(&call->loop(), services.memory),
      stream_(services.server->watchable_store().NewStream(&queue_)) {
  call_.OnDone([this] { queue_.Close(); });
  if (call_.over()) queue_.Close();
}

void KeyWatch::Add(mvcc::WatchCreate create) {
  queue_.ExpectResponse();
  stream_->Create(std::move(create));
}

KeyWatch::~KeyWatch() { call_.OnDone(nullptr); }

Task<Error> KeyWatch::Next(mvcc::WatchResponse* response) {
  for (;;) {
    co_await queue_.Filled();
    bool more = false;
    if (!queue_.Pop(response, &more)) co_return Error::kContextCanceled;
    if (queue_.TakeCapacityWanted()) stream_->OnCapacityAvailable();
    if (response->canceled) co_return Error::kCompacted;
    if (!response->events.empty()) co_return Error::kOk;
  }
}

}  // namespace kvorum::api
