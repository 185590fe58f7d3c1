#pragma once
// Routes dispatches the HTTP requests of the peer port by path. The /raft paths are for cluster
// members and check the version and cluster ID. The other paths serve any caller.
//
// Threads: the accept loop. Follows etcd rafthttp/http.go, etcdhttp/peer.go, corrupt.go,
// lease/leasehttp/http.go.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/http/body_reader.h"
#include "net/http/exchange.h"
#include "server/peer/codec/stream_codec.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/requests/renewal_receiver.h"
#include "server/peer/snapshots/snapshot_receiver.h"
#include "server/peer/topics.h"

namespace kvorum::server::peer {

// Gives Routes access to the transport's peers.
class PeerRegistry {
 public:
  virtual ~PeerRegistry() = default;
  virtual bool IsPeer(MemberId id) = 0;
  // Calls `admitted`, now or later, unless the request comes from a duplicate of member `id`. In
  // that case it responds to the request.
  virtual void Admit(MemberId id, const std::shared_ptr<http::Exchange>& exchange,
                     std::function<void()> admitted) = 0;
  // Passes a stream request to the peer's StreamWriter.
  virtual void AttachStream(MemberId id, StreamKind kind,
                            const std::shared_ptr<http::Exchange>& exchange) = 0;
  // Registers a remote: a member that a joining member must respond to before it knows that member,
  // and that is reached only by POST. Has no effect if `id` is this member, a peer or a remote, or
  // if a URL cannot be dialed.
  virtual void AddRemote(MemberId id, const std::vector<std::string>& urls) = 0;
  // Counts bytes of a message received outside of streams.
  virtual void CountReceived(MemberId from, size_t bytes) = 0;
};

class Routes {
 public:
  Routes(const PeerContext* context, PeerRegistry* registry);

  void Handle(const std::shared_ptr<http::Exchange>& exchange);
  // Call after the accept loop has stopped.
  void Stop() { snapshots_.Stop(); }

 private:
  using Exchange = std::shared_ptr<http::Exchange>;

  bool HandleRaft(const Exchange& exchange);
  void Pipeline(const Exchange& exchange);
  void OnPipelineBody(const Exchange& exchange, StatusOr<std::string> body);
  void Snapshot(const Exchange& exchange, SnapshotRequest kind);
  void CheckpointFormats(const Exchange& exchange);
  void Stream(const Exchange& exchange);
  void AcceptStream(const Exchange& exchange, MemberId from, StreamKind kind);
  void RefuseStream(const Exchange& exchange, int status, std::string_view text) const;
  void Probing(const Exchange& exchange);
  void Members(const Exchange& exchange);
  void ServeTopic(const Exchange& exchange, Topic topic);
  void Digest(const Exchange& exchange);
  void Promote(const Exchange& exchange);
  void HashKv(const Exchange& exchange);
  void OnHashKvBody(const Exchange& exchange, const StatusOr<std::string>& body);
  void Lease(const Exchange& exchange);
  void OnLeaseBody(const Exchange& exchange, const StatusOr<std::string>& body);
  void RenewLease(const Exchange& exchange, const std::string& body);
  void RenewLeases(const Exchange& exchange, const std::string& body);
  void LeaseTimeToLive(const Exchange& exchange, const std::string& body);
  void DowngradeEnabled(const Exchange& exchange);

  void RememberSender(const http::Request& request);
  // PeerRegistry::Admit for the member that has posted the request.
  void AdmitSender(const Exchange& exchange, std::function<void()> admitted);
  void Admit(MemberId from, const Exchange& exchange, std::function<void()> admitted);
  // Sends `reply` with the cluster ID header added.
  void Reply(const Exchange& exchange, http::Reply reply) const;

  const PeerContext* const context_;
  PeerRegistry* const registry_;
  http::BodyReader bodies_;
  RenewalReceiver renewals_;
  SnapshotReceivers snapshots_;
};

// Whether a 405 response includes an Allow header. Some of etcd's routes omit it.
enum class AllowHeader { kNo, kYes };
// Returns true if the request uses `method`. Otherwise responds with 405 and returns false.
bool AllowMethod(const std::shared_ptr<http::Exchange>& exchange, std::string_view method,
                 AllowHeader header = AllowHeader::kYes);
http::Reply WithClusterId(const PeerContext& context, http::Reply reply);

}  // namespace kvorum::server::peer
