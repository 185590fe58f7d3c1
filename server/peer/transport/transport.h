#pragma once
// Transport implements etcd's peer protocol over HTTP/1.1, so a cluster can mix kvorum and etcd
// members. See peers.h for its use.
//
// This member dials two streams to every peer. A stream is a long-lived response to a GET, on which
// the peer writes messages: "msgapp" carries appends in a compact form, and "message" carries the
// rest. The dialer reads and the accepter writes, so a member sends on connections that its peers
// opened. If no stream is connected, each message is sent as a POST (the "pipeline"). A snapshot
// uses a separate POST. The same port serves the non-Raft requests of Handler, and PeerClient sends
// such requests.
//
// Lifecycle: Listen binds the port, so that startup fails early. Start begins serving and returns.
// Peers are then added as the membership changes, both before and after Raft starts. Stop closes
// all connections. A transport cannot be restarted.
//
// Guarantees to callers:
//   1. Send, SendSnapshot and ActiveSince never block. Listen blocks on DNS. Stop and the methods
//      that change the set of peers wait for the I/O threads, so Handler methods must not call
//      them.
//   2. Messages to one peer that use the same stream are sent in order, but any message may be
//      lost. OnUnreachable reports the loss of queued messages, and OnSnapshotSent(false) also
//      reports a lost kSnap.
//   3. Every queue is bounded in messages and in bytes (limits.h). A full queue drops and reports
//      the new message, so a slow peer does not affect the others.
//   4. After RemovePeer returns, no message from that peer reaches the handler. After Stop returns,
//      the handler is not called at all.
//   5. Network input never exits the process. Malformed input gets an error response or closes its
//      connection.
//   6. While a peer responds at its URL, no other kvorum process with its ID gets its streams or
//      reaches the handler (duplicate_guard.h).
//   7. No message reaches the handler from a peer whose directory ID it rejects.
//
// The scheme of each URL selects TLS (https, unixs) or plaintext, for both listening and dialing,
// and one member may use both. A dialer must complete the handshake within
// Timing::handshake_timeout. Its certificate is verified (net/tls/tls.h), and then its SANs are
// compared with its address. A rejected dialer receives a TLS alert, and the server logs "rejected
// connection on peer endpoint".
//
// Threads: all methods are thread-safe. There are two I/O threads, which also run the TLS
// handshakes: "peer-accept" serves the port and carries all streams, and "peer-dial" posts and
// probes. Each snapshot transfer has its own thread on both sides, and DNS lookups use
// other threads. Follows etcd server/etcdserver/api/rafthttp, etcdhttp/peer.go, lease/leasehttp.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/threads/worker_pool.h"
#include "net/http/client/proxy_selector.h"
#include "net/http/io_loop.h"
#include "net/http/port.h"
#include "net/http/server.h"
#include "net/tls/session/context.h"
#include "server/config.h"
#include "server/peer/limits.h"
#include "server/peer/link/duplicate_reports.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/messages/peer.h"
#include "server/peer/peers.h"
#include "server/peer/requests/peer_client.h"
#include "server/peer/snapshots/snapshot_sender.h"
#include "server/peer/transport/routes.h"

namespace kvorum::http {
class Acceptor;
}

namespace kvorum::server::peer {

class Transport final : public Peers, public UrlOrder, private PeerRegistry {
 public:
  struct Options {
    // This member's advertised peer URLs, sent to members that do not know it yet.
    Urls advertise_urls;
    // Source address of outgoing connections. If empty, `sources` or the kernel chooses.
    std::string local_address;
    std::shared_ptr<http::SourceAddresses> sources;  // May be null.
    // If null, every connection is direct.
    std::shared_ptr<http::ProxySelector> proxies;
    // TLS context for https and unixs URLs. If null, such URLs can be neither served nor dialed.
    std::shared_ptr<tls::Context> tls;
    Timing timing;
    // The total rate of outgoing snapshots in bytes per second; 0 is unlimited.
    uint64_t snapshot_send_rate = 0;
  };

  // Loads the TLS files and binds --listen-peer-urls. Fails as Port::Bind does.
  static StatusOr<std::unique_ptr<Transport>> Listen(
      const Config& config, const std::shared_ptr<http::ProxySelector>& proxies);
  // Returns null if the source address is fixed or left to the kernel. That includes a member that
  // does not check the addresses of its peers, because they usually share its settings.
  static std::shared_ptr<http::SourceAddresses> SourcesOf(const Config& config,
                                                          const std::shared_ptr<tls::Context>& tls);
  // Validates the URLs and TLS files as Listen does, without binding.
  static Status Check(const Config& config, http::ProxySelector& proxies);
  Transport(const Options& options, std::unique_ptr<http::Port> port);
  ~Transport() override;  // Calls Stop().

  const std::vector<std::string>& addresses() const { return port_->addresses(); }

  // Passes the requests under the path `prefix` to `handler`, which runs on the accept thread and
  // must not block. Their senders are not checked. Call it before ServeEarly and Start.
  void Mount(std::string prefix, http::Server::Handle handler);
  // Serves the mounted paths although the member has no identity yet. Until Start, all other
  // requests go to `others`. It may be repeated. REQUIRES: Start has not been called.
  void ServeEarly(http::Server::Handle others);
  // Returns the loop on which those handlers run. No Mount may follow.
  const std::shared_ptr<http::IoLoop>& accept_loop();
  // Sends a request for a path that a peer has mounted. It works before Open too.
  void PostJson(const std::string& url, JsonRequest request, Duration timeout,
                PeerClient::JsonDone done) {
    client_.PostJson(url, std::move(request), timeout, std::move(done));
  }
  // These return the settings for further connections to peers.
  const http::DialOptions& dial_options() const { return context_.dial; }
  Duration dial_timeout() const { return context_.timing.dial_timeout; }
  Urls InDialOrder(Urls urls) const override;
  void Prefer(const std::string& url) override;

  StatusOr<Cluster> QueryMembers(const Urls& urls, Duration timeout, Silence silence) override;
  StatusOr<Versions> QueryVersions(const Urls& urls, Duration timeout) override;
  Response<HashKvResult> QueryHashKv(const Urls& urls, Revision revision,
                                     Duration timeout) override;

  Status Open(MemberId self, ClusterId cluster) override;
  void Start(Handler* handler) override;
  void Stop() override;

  // Starts both streams, the pipeline and the prober.
  void AddPeer(MemberId id, const Urls& urls) override;
  // Takes effect with the next dial.
  void UpdatePeer(MemberId id, const Urls& urls) override;
  void RemovePeer(MemberId id) override;
  // See PeerRegistry. At most kMaxRemotes.
  void AddRemote(MemberId id, const Urls& urls) override;
  // Returns the senders that were not peers when they first connected.
  std::map<MemberId, Urls> RemoteUrls() const;

  void Send(std::vector<raft::Message> messages) override;
  // Fails immediately if the recipient is not a peer or kMaxOutgoingSnapshots are in progress.
  void SendSnapshot(raft::Message message, std::unique_ptr<SnapshotSource> source) override;
  void SendCheckpoint(MemberId to, std::unique_ptr<CheckpointSource> source,
                      const CheckpointDone& done) override;
  std::optional<TimePoint> ActiveSince(MemberId id) const override;
  LinkState LinkTo(MemberId id) const override;

  void Fetch(const Urls& urls, Topic topic, Duration timeout, Fetched done) override;
  void DialSelf(const std::string& url, const std::function<void(Status)>& done) override;
  void PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                     Completion<std::vector<MemberInfo>> done) override;
  void HashKv(const Urls& urls, Revision revision, Completion<HashKvResult> done) override;
  void QueryDigest(const Urls& urls, Completion<DigestReport> done) override;
  void RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                  Completion<int64_t> done) override;
  void LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                       Completion<LeaseTtl> done) override;

 private:
  // PeerRegistry, on the accept loop.
  bool IsPeer(MemberId id) override { return Find(id) != nullptr; }
  void Admit(MemberId id, const std::shared_ptr<http::Exchange>& exchange,
             std::function<void()> admitted) override;
  void AttachStream(MemberId id, StreamKind kind,
                    const std::shared_ptr<http::Exchange>& exchange) override;
  void CountReceived(MemberId from, size_t bytes) override;

  // Creates the accept thread and the objects on it, unless they exist.
  void CreateAcceptor();
  void Dispatch(const std::shared_ptr<http::Exchange>& exchange);
  bool running() const;
  std::shared_ptr<Peer> Find(MemberId id) const;
  std::shared_ptr<Remote> FindRemote(MemberId id) const;
  std::vector<std::shared_ptr<UrlPicker>> Pickers() const;

  const Options options_;
  const std::unique_ptr<http::Port> port_;
  PeerContext context_;
  DuplicateReports duplicates_{&context_};
  std::unique_ptr<Routes> routes_;  // Null until Start.
  http::Server::Handle before_start_;
  std::map<std::string, http::Server::Handle> mounts_;  // By path prefix.
  std::unique_ptr<http::Server> server_;
  std::unique_ptr<http::Acceptor> acceptor_;
  SnapshotSenders senders_{&context_, options_.snapshot_send_rate};
  PeerClient client_;
  // The pools are separate, so that unresponsive peers delay no TLS handshake.
  WorkerPool query_threads_;  // Runs the monitors' blocking requests.
  WorkerPool lookups_;        // Runs DNS lookups for TlsHandshaker.
  std::unique_ptr<http::IoThread> accept_thread_;
  std::unique_ptr<http::IoThread> dial_thread_;

  mutable absl::Mutex mutex_;
  bool accepting_ ABSL_GUARDED_BY(mutex_) = false;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<MemberId, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, std::shared_ptr<Remote>> remotes_ ABSL_GUARDED_BY(mutex_);
  std::map<MemberId, Urls> remote_urls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
