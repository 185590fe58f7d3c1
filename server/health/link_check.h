#pragma once
// LinkCheck raises kPeerUnreachable for each member to which this one has no working connection.
//
// Raft does not notice a broken link between two followers, but the cluster would not survive the
// loss of its leader. A member cannot tell a broken link from a stopped peer. The health rules and
// the alert can, because they also reach the peer.
//
// Not thread-safe.

#include <map>
#include <optional>

#include "base/clock.h"
#include "base/types.h"
#include "server/conditions.h"

namespace kvorum::server {

class LinkCheck {
 public:
  // A link is reported once it was down in this many samples, and they are forgotten once it has
  // stayed up for as many. A link that works in only one direction can flap, and still counts.
  static constexpr int kSamples = 10;

  // Maps each peer to the result of Peers::ActiveSince.
  using Links = std::map<MemberId, std::optional<TimePoint>>;

  // `conditions` must outlive this.
  explicit LinkCheck(Conditions& conditions) : conditions_(conditions) {}

  void Sample(const Links& links);

 private:
  struct History {
    int down = 0;
    int up = 0;  // Consecutive samples.
  };

  Conditions& conditions_;
  std::map<MemberId, History> peers_;
};

}  // namespace kvorum::server
