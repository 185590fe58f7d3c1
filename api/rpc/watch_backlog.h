#pragma once
// The events that a watch stream has not sent yet.

#include <cstdint>

#include "base/bytes.h"
#include "base/clock.h"

namespace kvorum::api {

struct WatchBacklog {
  // The next event's watch, and its encoded KeyValue, which is empty if there is no such event.
  int64_t watch_id = 0;
  SharedBytes next_event;
  int64_t bytes = 0;
  // The time for which the response that is being written has waited for the client.
  Duration blocked{};
};

}  // namespace kvorum::api
