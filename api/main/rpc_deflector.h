#pragma once
// RpcDeflector moves the RPCs of Go clients to their other endpoints while the member sheds its
// clients (Server::SheddingReason). A deflected RPC has no effect.
//
// GOAWAY does not help a client that has all endpoints, because it reconnects at once and keeps
// sending a share of its RPCs. There are two ways to make it repeat one on its next endpoint:
//
//   - grpc-go repeats any RPC once if its stream is reset with REFUSED_STREAM. Concurrent callers
//     share one round robin, so that retry often returns. This suffices for a read or a watch,
//     which clientv3 repeats after any Unavailable error.
//   - clientv3 repeats a unary RPC, even a write, up to 100 times if it fails with Canceled while
//     its context is live. The error's text gives the cause, and clientv3 returns the last one.
//
// A client without another endpoint keeps returning. Its request is then handled as usual.
//
// Each event loop has one for its own connections, and uses it only on its thread.

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <string>
#include <utility>

#include "api/transport/grpc_connection.h"
#include "base/clock.h"
#include "server/server.h"

namespace kvorum::api {

// Remembers deflected requests by their hashes, to recognize their retries.
class RecentAttempts {
 public:
  // A request that returns within this time counts as a retry. It must exceed a round trip.
  static constexpr Duration kRetryTime = std::chrono::milliseconds(250);
  // With one endpoint, clientv3 waits about 25 ms before each retry.
  static constexpr Duration kMinBackoff = std::chrono::milliseconds(20);
  static constexpr int kMaxRetries = 16;
  // While this many are remembered, no retry of a further request is recognized.
  static constexpr size_t kMaxRequests = 1 << 16;

  // Both methods record an attempt. This one returns false for a retry, or if it cannot record.
  bool IsFirst(size_t hash, TimePoint now);
  // Returns true if the request has returned kMaxRetries times in a row, each after a backoff.
  bool KeepsReturning(size_t hash, TimePoint now);

 private:
  struct Attempt {
    TimePoint at = TimePoint::min();
    int retries = 0;
  };
  Attempt* FindOrAdd(size_t hash, TimePoint now);

  absl::flat_hash_map<size_t, Attempt> latest_;
  TimePoint next_cleanup_;
};

class RpcDeflector {
 public:
  // Both arguments must outlive this object.
  RpcDeflector(const server::Server* server, const Routes* routes)
      : server_(*server), routes_(*routes) {}

  // Returns true, and remembers the client, if another member would serve the RPC better.
  bool NoteIfMisplaced(const GrpcConnection::Begun& call);
  // Returns the addresses of those clients, and forgets them.
  absl::flat_hash_set<std::string> TakeMisplaced() { return std::exchange(misplaced_, {}); }
  // Returns true if the RPC must not be started. It must then be reset, unless it was finished.
  bool Deflects(const GrpcConnection::Begun& call);

 private:
  const server::Server& server_;
  const Routes& routes_;
  RecentAttempts attempts_;
  absl::flat_hash_set<std::string> misplaced_;
};

}  // namespace kvorum::api
