#pragma once
// Workload runs the clients of a simulated cluster, and records their RPCs in a History.
//
// Each serving member gets the production gRPC services on its own event loops, and the clients
// call them in process. The seed selects the clients and their mix of requests: reads, writes,
// transactions, watches, leases, locks, elections, compactions, leader transfers, and changes of
// users and permissions.
//
//   Workload workload(&cluster, &history);  // Before the first member starts.
//   workload.Start();
//   ... inject faults, and then heal them ...
//   workload.Stop();
//   for (size_t node : intact_voters) workload.Probe(node);
//   ... run until workload.done(), or report workload.Unfinished() ...
//
// All methods must be called in tasks of the world process, except for the constructor and Start.

#include <cstddef>
#include <memory>
#include <string>

#include "base/status.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace kvorum::sim {

class Cluster;
class History;

class Workload {
 public:
  // Both arguments and this object must outlive the run.
  Workload(Cluster* cluster, History* history);
  ~Workload();

  void Start();
  void StopLeadershipTransfers();
  // Lengthens the clients' pauses for the rest of the run.
  void Throttle();
  // Lets the clients finish. They wait for their RPCs, release their locks, and read their watches
  // up to the latest revision.
  void Stop();
  // Starts a client that retries until the member on `node` has served a put and a linearizable
  // read of all keys. It clears a NOSPACE alarm if necessary.
  void Probe(size_t node);
  // Returns true if all clients have finished, including those that Probe has started.
  bool done() const;
  // Returns the names of the clients that are still running.
  std::string Unfinished() const;

  // Sends a unary RPC, such as MemberAdd, to `node` as the root user, and records it. The type of
  // `request` selects the method. Blocks until the RPC ends or times out.
  Status CallAsRoot(size_t node, const google::protobuf::Message& request,
                    google::protobuf::Message* response);
  // Makes CallAsRoot log in again. A token names a Raft index, which a restore resets.
  void ForgetRootToken();

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace kvorum::sim
