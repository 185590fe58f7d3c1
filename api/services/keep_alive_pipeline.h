#pragma once
// KeepAlivePipeline runs the renewals of one keepalive stream concurrently, so that they share the
// round trip to the leader, and writes their responses in the order of the requests. A renewal that
// fails ends the stream after the earlier responses.
//
// A client counts the TTL from the arrival of the response. A renewal whose response has waited in
// the pipeline for more than kMaxResultAge is therefore repeated.
//
// Threads: the stream's event loop only.

#include <atomic>
#include <cstddef>
#include <list>

#include "api/rpc/call.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::api {

class KeepAlivePipeline {
 public:
  // Maximum number of unanswered requests of a stream. In etcd's peer protocol each renewal needs a
  // connection to the leader, and one stream may occupy only half of them.
  static constexpr size_t kMaxPerStream = 64;
  // Maximum number of running renewals on a member, in addition to the oldest of each stream.
  static constexpr int kMaxAhead = 1024;
  static constexpr Duration kMaxResultAge = std::chrono::milliseconds(100);

  // All streams share `ahead`, which counts the renewals that kMaxAhead limits.
  KeepAlivePipeline(StreamCall* call, server::Server* server, const Clock* clock,
                    std::atomic<int>* ahead)
      : call_(*call), server_(*server), clock_(*clock), ahead_(*ahead) {}

  // Waits until Add may be called. Returns false if the stream has ended.
  Task<bool> WaitForCapacity();
  // Renews the lease that `response` names, and then sends `response` with the TTL.
  void Add(etcdserverpb::LeaseKeepAliveResponse response);
  // Waits for all renewals and writes. It must complete before the pipeline is destroyed.
  Task<void> Drain();

 private:
  struct Renewal {
    etcdserverpb::LeaseKeepAliveResponse response;
    bool running = false;
    server::Error error = server::Error::kOk;
    TimePoint completed;
  };

  Detached Renew(Renewal* renewal);
  // Writes the responses at the front of the queue that are ready.
  Detached Flush();
  bool IsStale(const Renewal& renewal) const;
  void RepeatStale();
  // Completes at the end of the next Flush.
  auto Flushed() {
    return Operation([this](Tag* tag) {
      waiting_ = tag;
      return Progress::kPending;
    });
  }

  StreamCall& call_;
  server::Server& server_;
  const Clock& clock_;
  std::atomic<int>& ahead_;
  std::list<Renewal> queue_;
  bool flushing_ = false;
  // Holds back new renewals, which would overtake the repeated ones and become stale in turn.
  bool repeating_ = false;
  bool ended_ = false;
  Tag* waiting_ = nullptr;
};

}  // namespace kvorum::api
