#pragma once
// Size limits and timeouts of the peer transport.

#include <cstddef>
#include <cstdint>

#include "base/clock.h"

namespace kvorum::server::peer {

// Limits of one stream's send queue, in messages and in encoded bytes. They exceed Raft's window.
// For a peer that is further behind, it is better to drop messages and let Raft resend them.
inline constexpr size_t kStreamQueueMessages = 16384;
inline constexpr size_t kStreamQueueBytes = 64 << 20;
// Limits of the queue of messages that are sent to one peer by POST.
inline constexpr size_t kPipelineQueueMessages = 64;
inline constexpr size_t kPipelineQueueBytes = 64 << 20;
inline constexpr int kPipelineWorkers = 4;  // Concurrent requests per peer.
// Maximum number of outgoing snapshots, active or waiting, across all peers. Same as in etcd.
inline constexpr size_t kMaxOutgoingSnapshots = 16;
// Maximum number of concurrent incoming snapshots. Each leader sends only one at a time.
inline constexpr size_t kMaxIncomingSnapshots = 4;
// The receiver rejects larger messages.
inline constexpr size_t kMaxMessageBytes = size_t{512} << 20;
// Maximum size of the headers of a request to the peer port.
inline constexpr uint32_t kMaxHeadBytes = 64 << 10;
// Maximum size of the response body for a posted message or snapshot.
inline constexpr size_t kMaxReplyBytes = 64 << 10;
// Maximum number of remotes that unknown senders can register.
inline constexpr size_t kMaxRemotes = 64;

// Timeouts and intervals. The defaults are etcd's; tests shorten them.
struct Timing {
  // A connection is closed if a read or write makes no progress for this long. Stream writers send
  // three heartbeats in this time.
  Duration io_timeout = std::chrono::seconds(5);
  // Covers DNS resolution and connecting. etcd uses 1 s plus the election timeout.
  Duration dial_timeout = std::chrono::seconds(2);
  // Timeout of the TLS handshake, for both dialing and accepting.
  Duration handshake_timeout = std::chrono::seconds(10);
  // Minimum interval between two dials of the same stream.
  Duration redial_interval = std::chrono::milliseconds(100);
  // With etcd's 4 s, each probe would just miss http::kIdleConnection and open a new connection.
  Duration probe_interval = std::chrono::milliseconds(3500);
  // Timeout of peer requests whose caller sets none. Equals etcd's request timeout.
  Duration query_timeout = std::chrono::seconds(7);
  // Minimum interval between probes of a member's URL while a duplicate of it is rejected.
  Duration duplicate_probe_interval = std::chrono::seconds(1);
  // A duplicate is no longer reported after it has been silent for this long.
  Duration duplicate_timeout = std::chrono::seconds(10);
};

}  // namespace kvorum::server::peer
