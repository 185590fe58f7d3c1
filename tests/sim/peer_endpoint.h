#pragma once
// Network::PeerEndpoint is the peer transport of one process in the simulated network.
// peer_endpoint.cc has its Raft messages, peer_requests.cc its requests and snapshot transfers,
// and peer_joins.cc its join port.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "features/join/protocol/join_port.h"
#include "server/peer/peers.h"
#include "tests/sim/network.h"

namespace kvorum::sim {

class Network::PeerEndpoint final : public server::Peers, public join::JoinPort {
 public:
  template <typename T>
  using Completion = server::peer::Completion<T>;
  template <typename T>
  using Response = server::peer::Response<T>;

  PeerEndpoint(Network* network, size_t node, Process* process, Tap tap)
      : network_(*network), node_(node), process_(*process), tap_(std::move(tap)) {}

  bool listening() const { return handler_ != nullptr; }
  // Reports that the process of `other` has exited and that its host refuses connections.
  void OnConnectionClosed(const PeerEndpoint& other);
  // See Network.
  void RepeatLastMessages(Duration time);
  void HideReports() { hides_reports_ = true; }

  Status Open(MemberId self, ClusterId cluster) override;
  void Start(server::peer::Handler* handler) override;
  void Stop() override;
  void AddPeer(MemberId id, const Urls& urls) override;
  void UpdatePeer(MemberId id, const Urls& urls) override;
  void RemovePeer(MemberId id) override;
  void Send(std::vector<raft::Message> messages) override;
  std::optional<TimePoint> ActiveSince(MemberId id) const override;

  void SendSnapshot(raft::Message message,
                    std::unique_ptr<server::peer::SnapshotSource> source) override;
  void SendCheckpoint(MemberId to, std::unique_ptr<server::peer::CheckpointSource> source,
                      const server::peer::CheckpointDone& done) override;
  StatusOr<Cluster> QueryMembers(const Urls& urls, Duration timeout, Silence silence) override;
  StatusOr<server::peer::Versions> QueryVersions(const Urls& urls, Duration timeout) override;
  Response<server::peer::HashKvResult> QueryHashKv(const Urls& urls, Revision revision,
                                                   Duration timeout) override;
  void Fetch(const Urls& urls, server::peer::Topic topic, Duration timeout, Fetched done) override;
  void PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                     Completion<std::vector<server::MemberInfo>> done) override;
  void HashKv(const Urls& urls, Revision revision,
              Completion<server::peer::HashKvResult> done) override;
  void QueryDigest(const Urls& urls, Completion<server::peer::DigestReport> done) override;
  void RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                  Completion<int64_t> done) override;
  void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                       Completion<server::peer::LeaseTtl> done) override;

 private:
  // Handles a request in a task of the endpoint that receives it.
  template <typename T>
  using Serve = std::function<void(PeerEndpoint& receiver, Completion<T> respond)>;
  class CheckpointChannel;
  struct SentMessage {
    size_t to = 0;
    std::string bytes;
  };

  void ServeJoins(Handlers handlers) override { joins_ = std::move(handlers); }
  void SendJoinRequest(const std::string& url, const std::string& address, std::string request,
                       Duration timeout, Done done) override;
  void DeliverJoinRequest(size_t to, const std::string& request, Duration delay,
                          const Done& respond);
  // Makes this member known to peers that wait to join, as the dials of its streams do.
  void DialWaitingPeers();

  // Returns the endpoint on `node` if it accepts Raft messages of this member's cluster, or null.
  PeerEndpoint* MemberAt(size_t node) const;
  std::optional<size_t> NodeOf(MemberId id) const;
  void SendOne(const raft::Message& message, size_t to);
  // Delivers `bytes` after `delay`, to the process that then runs on node `to`.
  void SendLate(const std::string& bytes, size_t to, Duration delay);
  // Returns false if the message was not passed to Raft.
  bool Deliver(const std::string& bytes, size_t from);
  void TraceMessage(std::string_view verb, const raft::Message& message, size_t other);
  // Notifies the member if a peer has removed it, as a refused stream does.
  void CheckForRemoval();
  // Presents the directory ID to each peer and reports the result, as the dial of a stream does.
  void PresentDirectory();
  bool AdmitsDirectoryOf(MemberId id, size_t node);

  // Sends a request. It fails with kNoLeader if nothing listens, and with kTimeout if it is lost.
  template <typename T>
  void Request(std::optional<size_t> to, Duration timeout, Serve<T> serve, Completion<T> done);
  // Tries each of `urls` in turn, and blocks until one responds.
  template <typename T>
  Response<T> RequestAndWait(const Urls& urls, Duration timeout, const Serve<T>& serve);
  // Returns the latency of a request or response, or nullopt if it is lost.
  std::optional<Duration> DrawTransit(size_t from, size_t to);
  void TransferSnapshot(const raft::Message& message, server::peer::SnapshotSource& source);
  bool ReceiveSnapshot(const std::string& message, const std::vector<std::string>& chunks,
                       const PeerEndpoint& sender);
  // Waits for the next chunk of a snapshot. Returns false if the connection has broken.
  bool ChunkArrives(const PeerEndpoint& sender);
  // Serves one of the two POST requests of a checkpoint, and returns the response's body.
  StatusOr<std::string> ReceiveCheckpoint(std::string_view path, const std::string& envelope,
                                          std::string_view files, const PeerEndpoint& sender);

  Network& network_;
  const size_t node_;
  Process& process_;
  const Tap tap_;
  MemberId self_;
  ClusterId cluster_;
  server::peer::Handler* handler_ = nullptr;
  Handlers joins_;
  bool hides_reports_ = false;
  Duration started_at_{0};                             // In true time.
  mutable std::map<Duration, TimePoint> local_times_;  // The results of ActiveSince, by true time.
  bool stopped_ = false;
  std::map<MemberId, size_t> peers_;
  std::map<MemberId, size_t> remotes_;  // Senders, which can be answered before they are peers.
  // Messages in transit, by sending node and stream.
  std::map<std::pair<size_t, Stream>, std::deque<std::string>> streams_;
  std::map<raft::MessageType, SentMessage> last_sent_;  // Never holds a proposal.
  uint64_t requests_sent_ = 0;
  std::map<uint64_t, std::function<void(server::Error)>> pending_;  // Each fails its request.
};

}  // namespace kvorum::sim
