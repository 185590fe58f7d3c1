#pragma once
// The simulated cluster, as the workload and the checkers see it.
//
// A node is a host with a disk and an address. It runs one member at a time, in a new Process after
// each start. Nodes are numbered from 0, and their number is constant during a run. Spare nodes
// stay down until the fault injector adds them to the cluster.

#include <cstddef>

#include "base/clock.h"
#include "tests/sim/scheduler/scheduler.h"

namespace kvorum::server {
class Server;
}  // namespace kvorum::server

namespace kvorum::sim {

class Cluster {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // Called in a task of `process` once the member is ready to serve clients. `server` must be
    // called only from tasks of `process`.
    virtual void OnServing(size_t node, server::Server& server, Process& process) = 0;
    // Called in a task of the world process after a serving member has crashed or exited. Its
    // process is dead. Its Server is never destroyed, but may have been stopped in any state, even
    // with a mutex held. So leak whatever refers to it, such as its front end, and fail its RPCs on
    // the client's side.
    virtual void OnDown(size_t node) = 0;
  };

  virtual ~Cluster() = default;
  virtual Scheduler& scheduler() = 0;
  virtual size_t node_count() const = 0;
  // `listener` must outlive the run. Call this before the first member starts.
  virtual void AddListener(Listener* listener) = 0;
  // Returns the largest error of any member's clock rate, in parts per million.
  virtual int64_t max_drift_ppm() const = 0;
};

}  // namespace kvorum::sim
