#pragma once
// StreamRegistry tracks the open streams of one event loop, so that the member can close them. It
// closes all of them at shutdown, and those that require a leader ("hasleader") after three
// election timeouts without one. Within kTickMax, it also notifies streams of auth changes.
//
// While the member sheds its clients, it has their connections drained once per kShedInterval. If
// the member applies no entries, it then closes the streams that wait for them.
//
// The list belongs to the event loop's thread. StopAll and StartMonitor may be called on any thread
// and switch to it. Follows the stream side of etcd server/etcdserver/api/v3rpc/interceptor.go
// (monitorLeader).

#include <functional>

#include <boost/intrusive/list.hpp>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/rpc/call.h"
#include "base/clock.h"
#include "server/server.h"

namespace kvorum::api {

// Number of election timeouts without a leader before streams are closed.
inline constexpr int kLeaderlessTimeouts = 3;
// Maximum interval between checks of the leader and the auth revision.
inline constexpr Duration kTickMax = std::chrono::milliseconds(500);
// Also the time for which a new watch stream is held, so that its client does not spin.
inline constexpr Duration kShedInterval = std::chrono::seconds(1);

// Returns the error that ends the streams that wait for entries, or kOk if they can continue.
server::Error WatchRefusal(const server::Server& server);

class StreamRegistry {
 public:
  // Registers a stream for the lifetime of this object.
  class Entry : public boost::intrusive::list_base_hook<
                    boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
   public:
    Entry(StreamRegistry* registry, StreamCall* call);
    Entry(const Entry&) = delete;
    StreamCall& call() { return *call_; }

   private:
    StreamCall* call_;
  };

  // Both arguments must outlive this object.
  StreamRegistry(EventLoop* loop, server::Server* server) : loop_(loop), server_(server) {}

  enum class Finite { kContinue, kStop };
  // Stops all current and future streams with `error`, and stops the monitor. `finite` selects
  // whether that includes streams that finish by themselves (StreamCall::is_finite).
  Detached StopAll(server::Error error, Finite finite = Finite::kStop);

  // `drain` runs on the event loop, and receives the time for which clients have been sent away.
  // `on_tick` runs there at least once per kTickMax.
  Detached StartMonitor(Duration election_timeout, std::function<void(Duration)> drain,
                        std::function<void()> on_tick);

  // Calls `visit(const StreamCall&)` for each open stream. Runs on the event loop's thread.
  template <typename Visitor>
  void ForEach(Visitor visit) {
    for (Entry& entry : streams_) visit(entry.call());
  }

 private:
  void StopIfRequired(StreamCall& call) const;
  void StopLeaderless();
  void StopWatches();
  void NotifyAuthChange();

  EventLoop* const loop_;
  server::Server* const server_;
  boost::intrusive::list<Entry, boost::intrusive::constant_time_size<false>> streams_;
  server::Error stopped_ = server::Error::kOk;
  Finite finite_ = Finite::kContinue;
  uint64_t users_seen_ = 0;  // The auth revision that the streams were last told of.
  Timer monitor_timer_;
};

}  // namespace kvorum::api
