#pragma once
// TraceLog writes the "trace" log line for a write that took longer than 100 ms from request to
// response. The line lists the slow steps and their durations. The format is etcd's, but the steps
// after "process raft request" are specific to kvorum. It needs no additional clock reads.
//
// Follows etcd pkg/traceutil/trace.go and server/etcdserver/v3_server.go raftRequest. As in etcd,
// only puts, txns and compactions are traced.

#include <span>

#include "base/clock.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class TraceLog {
 public:
  // Rate limit. During a disk stall, all requests are slow for the same reason.
  static constexpr int kLinesPerSecond = 100;

  // Logs `calls`, which refer to elements of `results`. Runs on the apply stage.
  void Write(std::span<const WaitList::Result> results, std::span<const WaitList::SlowCall> calls,
             const Clock& clock);

 private:
  TimePoint second_ends_;
  int lines_ = 0;  // Lines in the current second.
};

}  // namespace kvorum::server
