#pragma once
// Peers is the interface between a server and the network of other members. Transport (transport.h)
// implements it in production, and tests use a simulated network. A server without one has no
// peers.
//
// Lifecycle: the Query* methods used during startup may be called at any time. Call Open once the
// member knows its ID, Start when it can receive messages, and Stop before the handler is
// destroyed.
//
// Messages may be lost, which Raft tolerates. Known losses are reported to the peer::Handler.
//
// Threads: any, unless a method says otherwise.

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "server/member.h"
#include "server/peer/handler.h"
#include "server/peer/link_state.h"
#include "server/peer/topics.h"

namespace kvorum::server {

// The part of Peers from which a member learns about the others.
class PeerSource {
 public:
  using Urls = std::vector<std::string>;
  using Fetched = std::function<void(StatusOr<std::string> json)>;
  virtual ~PeerSource() = default;

  virtual peer::LinkState LinkTo(MemberId id) const = 0;
  // Tries each URL for up to `timeout`. `done` is called as for the asynchronous requests of Peers.
  // The error is Unimplemented if the server lacks the topic, and DeadlineExceeded if it is silent.
  virtual void Fetch(const Urls& urls, peer::Topic topic, Duration timeout, Fetched done) = 0;
  // Dials `url` as a peer would, and reports OK only if this very process responds within the dial
  // timeout. `done` is called as for Fetch.
  virtual void DialSelf(const std::string& /*url*/, const std::function<void(Status)>& done) {
    done(absl::UnimplementedError("this transport cannot dial itself"));
  }
};

class Peers : public PeerSource {
 public:
  // -- Startup requests. They block for up to `timeout` per URL. ---------------------------------
  struct Cluster {
    ClusterId id;
    std::vector<MemberInfo> members;  // sorted by id
  };
  // Whether to log a URL that does not respond.
  enum class Silence : bool { kExpected, kLogged };
  // These return the response of the first of `urls` that responds.
  virtual StatusOr<Cluster> QueryMembers(const Urls& urls, Duration timeout, Silence silence) = 0;
  virtual StatusOr<peer::Versions> QueryVersions(const Urls& urls, Duration timeout) = 0;
  // The blocking form of HashKv, for use between Open and Start.
  virtual peer::Response<peer::HashKvResult> QueryHashKv(const Urls& urls, Revision revision,
                                                         Duration timeout) = 0;

  // -- Lifecycle ---------------------------------------------------------------------------------
  virtual Status Open(MemberId self, ClusterId cluster) = 0;
  // `handler` must outlive Stop().
  virtual void Start(peer::Handler* handler) = 0;
  // Blocks until stopped. The handler is not called afterwards. Pending requests fail with
  // kStopped.
  virtual void Stop() = 0;

  // -- The set of peers, which never includes this member ----------------------------------------
  // Adding a known peer has no effect. Neither has a URL list that is empty or contains a URL that
  // cannot be dialed.
  virtual void AddPeer(MemberId id, const Urls& urls) = 0;
  virtual void UpdatePeer(MemberId id, const Urls& urls) = 0;
  virtual void RemovePeer(MemberId id) = 0;

  // -- Raft messages. These methods never block. -------------------------------------------------
  virtual void Send(std::vector<raft::Message> messages) = 0;
  virtual void SendSnapshot(raft::Message message,
                            std::unique_ptr<peer::SnapshotSource> source) = 0;
  // Sends a snapshot as a checkpoint, if the recipient accepts that format. The outcome goes to
  // `done` instead of the handler. `done` runs on any thread, possibly before this method returns,
  // and not after Stop.
  virtual void SendCheckpoint(MemberId /*to*/, std::unique_ptr<peer::CheckpointSource> /*source*/,
                              const peer::CheckpointDone& done) {
    done({.kind = peer::CheckpointResult::Kind::kUnsupported});
  }
  // Returns the time since which the peer has been continuously reachable, or nullopt if it is not.
  virtual std::optional<TimePoint> ActiveSince(MemberId id) const = 0;
  peer::LinkState LinkTo(MemberId id) const override { return {.active_since = ActiveSince(id)}; }

  // -- Asynchronous requests ---------------------------------------------------------------------
  // `done` is called once, on any thread, and must not block. If the request cannot be queued,
  // `done` may run before the method returns.
  //
  // These fail with the errors of the corresponding Server methods, with kNoLeader if no URL
  // responded, or with kTimeout. `token` is the caller's auth token and may be empty.
  virtual void PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                             peer::Completion<std::vector<MemberInfo>> done) = 0;
  virtual void HashKv(const Urls& urls, Revision revision,
                      peer::Completion<peer::HashKvResult> done) = 0;
  // Fetches the digests of the member's state. Fails with kUnimplemented if the member has none,
  // which is the case for etcd and earlier releases.
  virtual void QueryDigest(const Urls& urls, peer::Completion<peer::DigestReport> done) = 0;
  // These two wait only for the target member, and for at most `timeout`.
  virtual void RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                          peer::Completion<int64_t> done) = 0;
  virtual void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                               peer::Completion<peer::LeaseTtl> done) = 0;
};

}  // namespace kvorum::server
