#pragma once
// PeerHashes: the interface through which the corruption checks fetch the other members' hashes.

#include <functional>
#include <optional>
#include <vector>

#include "base/types.h"
#include "mvcc/store/hash.h"

namespace kvorum::server {

// One peer's response. `hash` is empty if the request failed.
struct PeerHash {
  MemberId id;
  std::optional<mvcc::CompactionHash> hash;
  Revision current{0};  // The peer's current revision. Valid only if `hash` is set.
};

class PeerHashes {
 public:
  using OnResponses = std::function<void(std::vector<PeerHash> responses)>;
  virtual ~PeerHashes() = default;
  // Requests the hash at `revision` from every other member. Does not block. Calls `done` exactly
  // once, on any thread and within a bounded time, with one element per peer.
  virtual void Query(Revision revision, OnResponses done) = 0;
};

}  // namespace kvorum::server
