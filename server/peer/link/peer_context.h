#pragma once
// State shared by all components of one transport.
//
// Threads: immutable after Transport::Start, which creates the components. Outlives all of them.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/types.h"
#include "net/http/client/client.h"
#include "net/http/io_loop.h"
#include "raft/types.h"
#include "server/peer/handler.h"
#include "server/peer/identity.h"
#include "server/peer/limits.h"

namespace kvorum::server::peer {

class DuplicateReports;

struct PeerContext {
  PeerContext(const Timing& the_timing, http::DialOptions the_dial)
      : timing(the_timing), dial(std::move(the_dial)) {}

  Identity identity;  // Set by Transport::Open.
  const Timing timing;
  const http::DialOptions dial;
  Handler* handler = nullptr;
  DuplicateReports* duplicates = nullptr;
  std::shared_ptr<http::IoLoop> accept_loop;
  std::shared_ptr<http::IoLoop> dial_loop;
  std::unique_ptr<http::Client> client;  // Runs on the dial loop.
  // Called on the dial loop after each successful probe of the leader, with its best round trip.
  std::function<void(const std::string& url, Duration round_trip)> on_leader_probed;

  MemberId self() const { return identity.self(); }
};

inline constexpr char kOtherDirectory[] = "the member has bootstrapped again on an empty directory";
// Returns true if the handler rejects the directory ID in the headers that `member` has sent.
bool HasOtherDirectory(const PeerContext& context, MemberId member, const http::Headers& headers);

// The outcome of delivering an incoming message.
enum class Delivery {
  kTaken,
  kRefused,  // The sender was removed, or the message is for another member.
  kDropped,  // Raft's input queue is full.
};
// Validates a message and passes it to Raft. Thread-safe.
Delivery Deliver(const PeerContext& context, raft::Message message);

// Converts the response to a POST to another member into a Status. On a 403 from this cluster,
// also notifies the handler that this member was removed.
Status CheckPostReply(const PeerContext& context, MemberId to, const std::string& url,
                      const http::Reply& reply);

}  // namespace kvorum::server::peer
