#pragma once
// An Extension is the part of an optional feature that lives inside a member. The member owns it
// and drives its lifecycle, and knows nothing else about it. host.h shows how it is attached.
//
// An extension has no replicated state of its own: snapshots and etcd members would drop it, and an
// entry of an unknown kind stops a member.

#include <vector>

#include "base/clock.h"
#include "base/metrics/metrics.h"
#include "base/types.h"

namespace kvorumpb {
class DescribeResponse;
}

namespace kvorum::server {

struct Condition;
struct PeerFacts;
namespace peer {
struct Report;
}

class Extension {
 public:
  virtual ~Extension() = default;

  // Starts the extension's threads. The member's own threads do not run yet.
  virtual void Start() {}
  // Replaces Start in a member that is stepped on one thread. Returns false if there was no work.
  virtual bool Step() { return false; }
  // Called after the member's threads have stopped and its pending requests have failed, even
  // without Start. The store is still readable. The extension that was added last stops first.
  virtual void Stop() {}

  // The remaining methods run on any thread, and must not block.
  virtual void CollectMetrics(metrics::Samples*) const {}
  // Adds the settings and faults that the health rules examine.
  virtual void Describe(kvorumpb::DescribeResponse*) const {}
  // Returns the first entry that the extension has yet to read from the WAL. On a full disk, the
  // segments from there on are purged last (server/space/wal_purger.h).
  virtual Index FirstNeededEntry() const { return Index(UINT64_MAX); }
  // Like Server::ProbeDisks, for the extension's own disks. It appends to `suspected`.
  virtual void ProbeDisks(Duration /*max_age*/, std::vector<Condition>* /*suspected*/) {}
  // A client, a removal or the shutdown is about to transfer the leadership of `term` to `target`.
  virtual void OnTransferRequested(MemberId /*target*/, Term /*term*/) {}
  // Among equally fit voters, a leader chooses the successor with the highest rank.
  virtual int64_t RankSuccessor(const PeerFacts& /*voter*/) const { return 0; }
  // Completes what this member reports to a peer.
  virtual void AddToReport(peer::Report*) const {}
  // Called on the `timers` thread after each step of the PeerView.
  virtual void OnPeerViewStep() {}
};

}  // namespace kvorum::server
