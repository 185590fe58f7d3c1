#pragma once
// MemberHashes: the implementation of PeerHashes that requests the hashes over the network.

#include "server/corruption/peer_hashes.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"

namespace kvorum::server {

class MemberHashes final : public PeerHashes {
 public:
  // Both arguments must outlive this object.
  MemberHashes(const Membership& membership, Peers& peers)
      : membership_(membership), peers_(peers) {}

  void Query(Revision revision, OnResponses done) override;

 private:
  const Membership& membership_;
  Peers& peers_;
};

}  // namespace kvorum::server
