#pragma once
// KeyWatch: a watch whose events the handler of a call uses itself. It ends with the call.
//
// Threads: the polling thread of the streams' queue.

#include <memory>

#include "api/grpc/call.h"
#include "api/grpc/service.h"
#include "api/grpc/task.h"
#include "api/grpc/watch_queue.h"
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

  // The next response with events. kContextCanceled: the call is over; kCompacted: what the watch
  // has yet to see is gone.
  Task<server::Error> Next(mvcc::WatchResponse* response);

 private:
  StreamCall& call_;
  WatchQueue queue_;
  std::unique_ptr<mvcc::WatchStream> stream_;  // gone before its sink, queue_
};

}  // namespace kvorum::api
