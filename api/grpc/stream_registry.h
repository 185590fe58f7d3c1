#pragma once
// The open streams of one queue, so that the member can end them: all when it stops, those of
// callers that want a leader ("hasleader") when there has been none for three election timeouts.
// Within kTickMax it also tells them that users or roles have changed.
//
// The list belongs to the polling thread of the queue; StopAll and StartMonitor may
// be called on any thread and switch to it. Follows the stream side of etcd
// server/etcdserver/api/v3rpc/interceptor.go (monitorLeader).

#include <boost/intrusive/list.hpp>

#include "api/grpc/call.h"
#include "api/grpc/queue.h"
#include "api/grpc/task.h"
#include "base/clock.h"
#include "server/server.h"

namespace kvorum::api {

// Election timeouts without a leader before streams are cut.
inline constexpr int kLeaderlessTimeouts = 3;
// Between two looks at leader and users.
inline constexpr Duration kTickMax = std::chrono::milliseconds(500);

class StreamRegistry {
 public:
  // An open stream, for as long as this object lives.
  class Entry : public boost::intrusive::list_base_hook<
                    boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
   public:
    Entry(StreamRegistry* registry, StreamCall* call);
    Entry(const Entry&) = delete;
    StreamCall& call() { return *call_; }

   private:
    StreamCall* call_;
  };

  // Both outlive this object.
  StreamRegistry(CallQueue* queue, server::Server* server) : queue_(queue), server_(server) {}

  enum class Finite { kContinue, kStop };
  // Ends every stream, and every later one at once, with `error`. Ends the monitor. `finite` says
  // whether that includes the streams that end by themselves (StreamCall::is_finite).
  Detached StopAll(server::Error error, Finite finite = Finite::kStop);

  Detached StartMonitor(Duration election_timeout);

 private:
  void StopIfRequired(StreamCall& call) const;
  void StopLeaderless();
  void TellOfUsers();

  CallQueue* const queue_;
  server::Server* const server_;
  boost::intrusive::list<Entry, boost::intrusive::constant_time_size<false>> streams_;
  server::Error stopped_ = server::Error::kOk;
  Finite finite_ = Finite::kContinue;
  uint64_t users_seen_ = 0;  // revision of users and roles that the streams know of
  Alarm monitor_alarm_;
};

}  // namespace kvorum::api
