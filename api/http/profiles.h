#pragma once
// Profiles: /debug/pprof/profile?seconds=N of --enable-pprof, for `go tool pprof`. The answer comes
// when the time is over or the server stops; a client that leaves ends its profile. One at a time.
//
// Each is made on a thread that has nothing else to do. The other profiles of etcd are of the
// Go runtime; their paths say so.
//
// Threads: the HTTP thread, but for the constructor and the destructor. Follows Go's
// net/http/pprof.

#include <memory>

#include "api/http/router.h"
#include "base/clock.h"
#include "base/notification.h"
#include "base/status.h"
#include "server/http/task_thread.h"

namespace kvorum::api {

// How long a profile is asked for, as Go reads it: 30 s for what is no positive number.
Duration ProfileTime(const http::Request& request);

class Profiles {
 public:
  // As http::TaskThread::Start.
  static StatusOr<std::unique_ptr<Profiles>> New();

  // Before the router's first Handle. This must outlive its exchanges.
  void Mount(HttpRouter* router);
  // The profile being made, if there is one, is answered now.
  void EndEarly();

 private:
  // Ends the wait for a profile. Gone once it is made.
  class End {
   public:
    void Call() { called_.Notify(); }
    bool CalledWithin(Duration time) const { return called_.WaitFor(time); }

   private:
    Notification called_;
  };

  explicit Profiles(std::unique_ptr<http::TaskThread> thread) : thread_(std::move(thread)) {}

  void Make(std::shared_ptr<http::Exchange> exchange);
  static StatusOr<std::string> Record(Duration time, const End& end);

  std::weak_ptr<End> current_;
  const std::unique_ptr<http::TaskThread> thread_;
};

}  // namespace kvorum::api
