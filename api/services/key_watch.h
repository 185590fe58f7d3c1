#pragma once
// KeyWatch is an internal watch whose events an RPC handler consumes itself. It ends with the RPC.
//
// Threads: the event loop of the RPC.

#include <memory>

#include "api/async/task.h"
#include "api/rpc/call.h"
#include "api/rpc/service.h"
#include "api/services/watch_queue.h"
#include "mvcc/watch/watchable_store.h"
#include "server/errors.h"

namespace kvorum::api {

class KeyWatch {
 public:
  // `call` must outlive this object.
  KeyWatch(StreamCall* call, const ServiceContext& services);
  ~KeyWatch();
  KeyWatch(const KeyWatch&) = delete;

  // Starts watching another key or range.
  void Add(mvcc::WatchCreate create);

  // Waits for the next response with events. Returns kContextCanceled if the RPC is over, and
  // kCompacted if revisions that the watch still needs were compacted.
  Task<server::Error> Next(mvcc::WatchResponse* response);

 private:
  StreamCall& call_;
  WatchQueue queue_;
  std::unique_ptr<mvcc::WatchStream> stream_;  // Destroyed before its sink, queue_.
};

}  // namespace kvorum::api
