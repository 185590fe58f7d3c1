#pragma once
// The receiving side of POST /raft/snapshot. The body is an 8-byte big-endian length, a
// raftpb.Message of type MsgSnap, and then the bbolt file. A worker thread writes the file in
// chunks, and the next chunk is read only after the previous one is written. The message is passed
// to Raft once the file is durable. The two requests of a checkpoint (checkpoint_format.md) are
// received in the same way, with an offer in place of the message.
//
// Threads: the accept loop, except that Stop runs on another thread. Follows etcd rafthttp/http.go
// (snapshotHandler).

#include <cstddef>
#include <functional>
#include <memory>

#include "net/http/exchange.h"
#include "server/peer/link/peer_context.h"

namespace kvorum::server::peer {

inline constexpr size_t kMaxSnapshotMessageBytes = 64 << 20;
// Maximum number of concurrent snapshot requests. Only kMaxIncomingSnapshots of them may proceed
// past the leading message.
inline constexpr size_t kMaxSnapshotRequests = 8;

enum class SnapshotRequest { kBboltFile, kCheckpointOffer, kCheckpointFiles };

class SnapshotReceivers {
 public:
  // `is_peer` selects the senders whose ID is used as a metric label.
  SnapshotReceivers(const PeerContext* context, std::function<bool(MemberId)> is_peer);
  ~SnapshotReceivers();

  // Receives one snapshot. The caller must have validated the request headers.
  void Handle(std::shared_ptr<http::Exchange> exchange, SnapshotRequest kind);
  // Joins the worker threads. Call after the accept loop has stopped.
  void Stop();

 private:
  class Reception;
  struct Shared;

  const std::shared_ptr<Shared> shared_;
};

// Counts a snapshot request that failed before its sender was known.
void CountUnknownSnapshotFailure();

}  // namespace kvorum::server::peer
