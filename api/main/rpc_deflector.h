#pragma once
// RpcDeflector moves the RPCs of Go clients to their other endpoints while the member sheds its
// clients (Server::SheddingReason).
//
// GOAWAY does not help a client that has all endpoints, because it reconnects at once and keeps
// sending a share of its RPCs. clientv3 does not repeat a write or a txn after an error. But
// grpc-go repeats any RPC once, on the next endpoint, if its stream is reset with REFUSED_STREAM,
// which promises that it was not processed. A client without another endpoint sends the same
// request again. That one is handled as usual, so the client learns the reason.
//
// Each event loop has one for its own connections, and uses it only on its thread.

#include <absl/container/flat_hash_map.h>

#include <cstddef>

#include "api/transport/grpc_connection.h"
#include "base/clock.h"
#include "server/server.h"

namespace kvorum::api {

class RpcDeflector {
 public:
  // A request that returns within this time counts as the retry. It must exceed a round trip, but a
  // client's next identical request is not deflected within it.
  static constexpr Duration kRetryTime = std::chrono::milliseconds(250);
  // While this many are remembered, further requests are handled as usual.
  static constexpr size_t kMaxRequests = 1 << 16;
  // grpc-go keeps only 256 KiB of an RPC's messages for a retry.
  static constexpr size_t kMaxRequestBytes = 255 << 10;

  // Both arguments must outlive this object.
  RpcDeflector(const server::Server* server, const Routes* routes)
      : server_(*server), routes_(*routes) {}

  // Returns true if the RPC must be reset instead of started.
  bool Deflects(const GrpcConnection::Begun& call);

 private:
  bool IsFirstAttempt(size_t hash);

  const server::Server& server_;
  const Routes& routes_;
  absl::flat_hash_map<size_t, TimePoint> retry_until_;  // By the hash of a deflected request.
  TimePoint next_cleanup_;
};

}  // namespace kvorum::api
