#pragma once
// Profiles serves /debug/pprof/profile?seconds=N for `go tool pprof`, with --enable-pprof. It
// responds when the time is up or the server stops, and ends the profile if the client disconnects.
// Only one profile runs at a time, on a dedicated thread.
//
// etcd's other profiles are specific to the Go runtime, and their paths return 404 with that
// reason.
//
// Thread-safe. Follows Go's net/http/pprof.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>

#include "api/http/router.h"
#include "base/clock.h"
#include "base/status.h"
#include "base/threads/notification.h"
#include "base/threads/worker_pool.h"

namespace kvorum::api {

// Returns the requested duration. As in Go, it is 30 s unless "seconds" is a positive number.
Duration ProfileTime(const http::Request& request);

class Profiles {
 public:
  // Fails as StartThread does.
  static StatusOr<std::unique_ptr<Profiles>> New();

  // Call this before the router's first Handle. This object must outlive its exchanges.
  void Mount(HttpRouter* router);
  // Ends the running profile, if any, and sends its response.
  void EndEarly();

 private:
  // Signals a profile to end early. Destroyed when the profile is complete.
  class End {
   public:
    void Call() { called_.Notify(); }
    bool CalledWithin(Duration time) const { return called_.WaitFor(time); }

   private:
    Notification called_;
  };

  Profiles() { thread_.Start(1, {.name = "profile"}); }

  // Returns the signal for a new profile, or null if another one is running.
  std::shared_ptr<End> Claim();
  void Make(std::shared_ptr<http::Exchange> exchange);
  static StatusOr<std::string> Record(Duration time, const End& end);

  absl::Mutex mutex_;
  std::weak_ptr<End> current_ ABSL_GUARDED_BY(mutex_);
  WorkerPool thread_{/*queue_length=*/SIZE_MAX};
};

}  // namespace kvorum::api
