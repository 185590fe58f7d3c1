#include "server/peer/transport/transport.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/check.h"
#include "base/log/log.h"
#include "net/http/acceptor.h"
#include "net/http/client/source_addresses.h"
#include "server/peer/link/metrics.h"

namespace kvorum::server::peer {
namespace {

// Maximum number of concurrent requests from monitors. Further requests are queued.
constexpr size_t kQueryThreads = 8;
// Maximum number of concurrent DNS lookups for certificate names.
constexpr size_t kLookupThreads = 4;
// A silent member delays the comparison of the other members' digests by at most this long.
constexpr Duration kDigestTimeout = std::chrono::seconds(5);

// A browser omits Origin from a GET request of a page that has pointed its own DNS name at this
// address. That could open a Raft stream, but the browser always adds Accept-Language. Members send
// neither header.
bool IsFromWebPage(const http::Request& request) {
  return request.Header("Origin") != nullptr || (request.path.starts_with("/raft/stream/") &&
                                                 request.Header("Accept-Language") != nullptr);
}

void LogTls(const Config& config) {
  const bool has_certificate = !config.peer_tls.empty();
  if (has_certificate) {
    LOG_INFO("starting with peer TLS", {"tls-info", tls::Describe(config.peer_tls)},
             {"cipher-suites", config.peer_tls.cipher_suites});
  }
  for (const std::string& url : config.listen_peer_urls) {
    if (!url.starts_with("http:")) continue;
    if (has_certificate) {
      LOG_WARN("scheme is HTTP while key and cert files are present; ignoring key and cert files",
               {"peer-url", url});
    }
    if (config.peer_tls.client_cert_auth) {
      LOG_WARN(
          "scheme is HTTP while --peer-client-cert-auth is enabled; ignoring client cert auth for "
          "this URL",
          {"peer-url", url});
    }
  }
}

// Parses `urls`. If any cannot be dialed, logs a warning and returns an empty list.
std::vector<Url> Dialable(MemberId id, const Peers::Urls& urls) {
  StatusOr<std::vector<Url>> parsed = http::ParseEndpointUrls(urls);
  if (parsed.ok()) return *std::move(parsed);
  LOG_WARN("cannot connect to a peer because its URLs are invalid", {"remote-peer-id", HexId(id)},
           {"remote-peer-urls", urls}, {"error", parsed.status()});
  return {};
}

// Reports an ignored or unusable proxy for the other members in --initial-cluster. Members that are
// not listed there are checked when they are dialed.
Status CheckProxies(const Config& config, http::ProxySelector& proxies) {
  for (const absl::string_view member : absl::StrSplit(config.initial_cluster, ',')) {
    const size_t equals = member.find('=');
    if (equals == absl::string_view::npos || member.substr(0, equals) == config.name) continue;
    const StatusOr<Url> url = http::ParseEndpointUrl(ToStd(member.substr(equals + 1)));
    const http::Proxy* const proxy = url.ok() ? proxies.Select(*url) : nullptr;
    if (proxy != nullptr) RETURN_IF_ERROR(proxy->status);
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<std::unique_ptr<Transport>> Transport::Listen(
    const Config& config, const std::shared_ptr<http::ProxySelector>& proxies) {
  RETURN_IF_ERROR(CheckProxies(config, *proxies));
  Options options = {.advertise_urls = config.initial_advertise_peer_urls,
                     .local_address = config.member_local_address};
  options.proxies = proxies;
  ASSIGN_OR_RETURN(options.tls, tls::Context::New(config.peer_tls));
  options.sources = SourcesOf(config, options.tls);
  LogTls(config);
  ASSIGN_OR_RETURN(std::unique_ptr<http::Port> port,
                   http::Port::Bind(config.listen_peer_urls,
                                    {.reuse_port = config.socket_reuse_port, .tls = options.tls}));
  options.timing.dial_timeout =
      std::chrono::seconds(1) + std::chrono::milliseconds(config.election_timeout_ms);
  options.timing.io_timeout = config.raft_timeout;
  options.timing.query_timeout = config.request_timeout();
  options.snapshot_send_rate = config.snapshot_send_rate;
  return std::make_unique<Transport>(options, std::move(port));
}

std::shared_ptr<http::SourceAddresses> Transport::SourcesOf(
    const Config& config, const std::shared_ptr<tls::Context>& tls) {
  const tls::Options& peer = config.peer_tls;
  const bool checked =
      peer.verify_client_san && (peer.client_cert_auth || !peer.trusted_ca_file.empty());
  if (!checked || !config.set_member_local_addr || !config.member_local_address.empty()) {
    return nullptr;
  }
  return std::make_shared<http::SourceAddresses>(config.initial_advertise_peer_urls, tls);
}

Status Transport::Check(const Config& config, http::ProxySelector& proxies) {
  RETURN_IF_ERROR(CheckProxies(config, proxies));
  ASSIGN_OR_RETURN(const std::shared_ptr<tls::Context> context, tls::Context::New(config.peer_tls));
  LogTls(config);
  return http::Port::Check(config.listen_peer_urls, {.tls = context});
}

Transport::Transport(const Options& options, std::unique_ptr<http::Port> port)
    : options_(options),
      port_(std::move(port)),
      context_(options.timing, {.local_address = options.local_address,
                                .sources = options.sources,
                                .tls = options.tls,
                                .handshake_timeout = options.timing.handshake_timeout,
                                .proxies = options.proxies}),
      client_({.dial_timeout = options.timing.dial_timeout, .dial = context_.dial, .order = this}) {
}

Transport::~Transport() { Stop(); }

Status Transport::Open(MemberId self, ClusterId cluster) {
  context_.identity = Identity(self, cluster, options_.advertise_urls);
  return absl::OkStatus();
}

void Transport::CreateAcceptor() {
  if (accept_thread_ != nullptr) return;
  accept_thread_ = std::make_unique<http::IoThread>("peer-accept");
  context_.accept_loop = accept_thread_->shared_loop();
  const Duration io_timeout = context_.timing.io_timeout;
  server_ = std::make_unique<http::Server>(
      std::bind_front(&Transport::Dispatch, this),
      http::ServerOptions{
          .head_bytes = kMaxHeadBytes, .idle_timeout = io_timeout, .io_timeout = io_timeout});
  acceptor_ = std::make_unique<http::Acceptor>(
      context_.accept_loop, server_.get(),
      http::TlsHandshaker::Options{.context = options_.tls.get(),
                                   .lookups = &lookups_,
                                   .port = "peer",
                                   .timeout = context_.timing.handshake_timeout});
  if (options_.tls != nullptr && options_.tls->options().verify_client_san) {
    lookups_.Start(kLookupThreads);
  }
  absl::MutexLock lock(&mutex_);
  accepting_ = true;
}

void Transport::Mount(std::string prefix, http::Server::Handle handler) {
  CHECK(accept_thread_ == nullptr) << "the transport is already serving";
  mounts_.emplace(std::move(prefix), std::move(handler));
}

const std::shared_ptr<http::IoLoop>& Transport::accept_loop() {
  CreateAcceptor();
  return context_.accept_loop;
}

void Transport::Dispatch(const std::shared_ptr<http::Exchange>& exchange) {
  if (IsFromWebPage(exchange->request())) {
    return exchange->Respond(http::TextReply(403, "kvorum: the peer port serves no web pages"));
  }
  for (const auto& [prefix, handler] : mounts_) {
    if (exchange->request().path.starts_with(prefix)) return handler(exchange);
  }
  routes_ == nullptr ? before_start_(exchange) : routes_->Handle(exchange);
}

// Port::Take returns the sockets only once, so the acceptor may be started repeatedly.
void Transport::ServeEarly(http::Server::Handle others) {
  accept_loop()->PostAndWait([&] {
    before_start_ = std::move(others);
    acceptor_->Start(port_->Take());
  });
}

void Transport::Start(Handler* handler) {
  CHECK(dial_thread_ == nullptr) << "the transport was already started";
  context_.handler = handler;
  context_.identity.SetDirectory(handler->OwnDirectory());
  context_.duplicates = &duplicates_;
  context_.on_leader_probed = std::bind_front(&PeerClient::PrepareRenewals, &client_);
  CreateAcceptor();
  dial_thread_ = std::make_unique<http::IoThread>("peer-dial");
  context_.dial_loop = dial_thread_->shared_loop();
  context_.client = std::make_unique<http::Client>(
      context_.dial_loop, http::Client::Options{.dial_timeout = context_.timing.dial_timeout,
                                                .io_timeout = context_.timing.io_timeout,
                                                .dial = context_.dial});
  query_threads_.Start(kQueryThreads);
  {
    absl::MutexLock lock(&mutex_);
    running_ = true;
  }
  context_.accept_loop->PostAndWait([this] {
    PeerRegistry* const registry = this;
    routes_ = std::make_unique<Routes>(&context_, registry);
    acceptor_->Start(port_->Take());
  });
}

// Stops outgoing requests and accepting first, then the peers, and finally the threads.
void Transport::Stop() {
  client_.Stop();
  query_threads_.Stop();
  std::map<MemberId, std::shared_ptr<Peer>> peers;
  std::map<MemberId, std::shared_ptr<Remote>> remotes;
  {
    absl::MutexLock lock(&mutex_);
    if (!std::exchange(accepting_, false)) return;
    running_ = false;
    peers.swap(peers_);
    remotes.swap(remotes_);
  }
  context_.accept_loop->PostAndWait([this] { acceptor_->Stop(); });
  for (const auto& [id, peer] : peers) peer->Stop();
  for (const auto& [id, remote] : remotes) remote->Stop();
  senders_.Stop();
  context_.accept_loop->PostAndWait([this] { server_->CloseAll(); });
  accept_thread_->Stop();
  if (dial_thread_ != nullptr) dial_thread_->Stop();
  lookups_.Stop();
  if (routes_ != nullptr) routes_->Stop();
}

// ---- Peers --------------------------------------------------------------------------------------

void Transport::AddPeer(MemberId id, const Urls& urls) {
  std::vector<Url> dialable = Dialable(id, urls);
  if (dialable.empty()) return;
  {
    absl::MutexLock lock(&mutex_);
    if (!running_ || peers_.contains(id)) return;
    LOG_INFO("starting remote peer", {"remote-peer-id", HexId(id)});
    const auto peer = std::make_shared<Peer>(&context_, id, std::move(dialable));
    peers_.emplace(id, peer);
    peer->Start();
  }
  LOG_INFO("started remote peer", {"remote-peer-id", HexId(id)});
  LOG_INFO("added remote peer", {"local-member-id", HexId(context_.self())},
           {"remote-peer-id", HexId(id)}, {"remote-peer-urls", urls});
}

void Transport::UpdatePeer(MemberId id, const Urls& urls) {
  std::vector<Url> dialable = Dialable(id, urls);
  const std::shared_ptr<Peer> peer = Find(id);
  if (dialable.empty() || peer == nullptr) return;
  peer->picker()->Update(std::move(dialable));
  LOG_INFO("updated remote peer", {"local-member-id", HexId(context_.self())},
           {"updated-remote-peer-id", HexId(id)}, {"updated-remote-peer-urls", urls});
}

void Transport::RemovePeer(MemberId id) {
  std::shared_ptr<Peer> peer;
  std::shared_ptr<Remote> remote;  // It exists if the member connected before it was added here.
  {
    absl::MutexLock lock(&mutex_);
    if (auto node = peers_.extract(id)) peer = std::move(node.mapped());
    if (auto node = remotes_.extract(id)) remote = std::move(node.mapped());
    remote_urls_.erase(id);
  }
  if (remote != nullptr) remote->Stop();
  if (peer == nullptr) {
    LOG_WARN("skipped removing already removed peer", {"local-member-id", HexId(context_.self())},
             {"removed-remote-peer-id", HexId(id)});
    return;
  }
  senders_.Cancel(id);
  peer->Stop();
  LOG_INFO("removed remote peer", {"local-member-id", HexId(context_.self())},
           {"removed-remote-peer-id", HexId(id)});
}

void Transport::AddRemote(MemberId id, const Urls& urls) {
  if (id == context_.self() || id == raft::kNone) return;
  std::vector<Url> dialable = Dialable(id, urls);
  absl::MutexLock lock(&mutex_);
  const bool known = peers_.contains(id) || remotes_.contains(id);
  if (dialable.empty() || !running_ || known) return;
  if (remotes_.size() >= kMaxRemotes) {
    LOG_WARN("ignored an unknown remote peer because the limit on such peers is reached",
             {"remote-peer-id", HexId(id)}, {"remote-peer-urls", urls});
    return;
  }
  remotes_.emplace(id, std::make_shared<Remote>(&context_, id, std::move(dialable)));
  remote_urls_[id] = urls;
  LOG_INFO("added new remote peer", {"local-member-id", HexId(context_.self())},
           {"remote-peer-id", HexId(id)}, {"remote-peer-urls", urls});
}

void Transport::Admit(MemberId id, const std::shared_ptr<http::Exchange>& exchange,
                      std::function<void()> admitted) {
  const std::shared_ptr<Peer> peer = Find(id);
  peer == nullptr ? admitted() : peer->Admit(exchange, std::move(admitted));
}

void Transport::AttachStream(MemberId id, StreamKind kind,
                             const std::shared_ptr<http::Exchange>& exchange) {
  if (const auto peer = Find(id)) {
    peer->Attach(kind, exchange);
  } else {  // The peer was removed after the IsPeer check.
    exchange->Respond(http::AndClose(http::TextReply(404, "error sender not found")));
  }
}

void Transport::CountReceived(MemberId from, size_t bytes) {
  if (const auto peer = Find(from)) peer->status()->metrics().received_bytes().Add(bytes);
}

bool Transport::running() const {
  absl::MutexLock lock(&mutex_);
  return running_;
}

std::shared_ptr<Peer> Transport::Find(MemberId id) const {
  absl::MutexLock lock(&mutex_);
  const auto it = peers_.find(id);
  return it == peers_.end() ? nullptr : it->second;
}

std::map<MemberId, Peers::Urls> Transport::RemoteUrls() const {
  absl::MutexLock lock(&mutex_);
  return remote_urls_;
}

std::shared_ptr<Remote> Transport::FindRemote(MemberId id) const {
  absl::MutexLock lock(&mutex_);
  const auto it = remotes_.find(id);
  return it == remotes_.end() ? nullptr : it->second;
}

std::vector<std::shared_ptr<UrlPicker>> Transport::Pickers() const {
  std::vector<std::shared_ptr<UrlPicker>> pickers;
  absl::MutexLock lock(&mutex_);
  pickers.reserve(peers_.size());
  for (const auto& [id, peer] : peers_) pickers.push_back(peer->picker());
  return pickers;
}

// No two members have the same URL.
Peers::Urls Transport::InDialOrder(Urls urls) const {
  if (urls.size() < 2) return urls;
  for (const std::shared_ptr<UrlPicker>& picker : Pickers()) {
    const auto picked = std::ranges::find(urls, picker->Pick().text);
    if (picked != urls.end()) std::rotate(urls.begin(), picked, urls.end());
  }
  return urls;
}

void Transport::Prefer(const std::string& url) {
  for (const std::shared_ptr<UrlPicker>& picker : Pickers()) picker->Prefer(url);
}

// ---- Messages -----------------------------------------------------------------------------------

void Transport::Send(std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) {
    if (message.to == raft::kNone) continue;
    if (const auto peer = Find(message.to)) {
      peer->Send(std::move(message));
    } else if (const auto remote = FindRemote(message.to)) {
      remote->Send(std::move(message));
    } else {
      LOG_DEBUG("ignored message send request; unknown remote peer target",
                {"type", raft::Name(message.type)}, {"unknown-target-peer-id", HexId(message.to)});
    }
  }
}

void Transport::SendSnapshot(raft::Message message, std::unique_ptr<SnapshotSource> source) {
  CHECK(message.type == raft::MessageType::kSnap && message.snapshot != nullptr);
  const MemberId to = message.to;
  const std::shared_ptr<Peer> peer = Find(to);
  const bool started =
      peer != nullptr &&
      senders_.StartBbolt({.id = to, .picker = peer->picker(), .status = peer->status()},
                          std::move(message), std::move(source));
  if (!started && running()) context_.handler->OnSnapshotSent(to, false);
}

void Transport::SendCheckpoint(MemberId to, std::unique_ptr<CheckpointSource> source,
                               const CheckpointDone& done) {
  const std::shared_ptr<Peer> peer = Find(to);
  const bool started =
      peer != nullptr &&
      senders_.StartCheckpoint({.id = to, .picker = peer->picker(), .status = peer->status()},
                               std::move(source), done);
  if (!started && running()) done({.error = absl::UnavailableError("the upload did not start")});
}

std::optional<TimePoint> Transport::ActiveSince(MemberId id) const {
  const std::shared_ptr<Peer> peer = Find(id);
  return peer == nullptr ? std::nullopt : peer->status()->active_since();
}

LinkState Transport::LinkTo(MemberId id) const {
  const std::shared_ptr<Peer> peer = Find(id);
  return peer == nullptr ? LinkState() : peer->status()->link();
}

// ---- Requests -----------------------------------------------------------------------------------

StatusOr<Peers::Cluster> Transport::QueryMembers(const Urls& urls, Duration timeout,
                                                 Silence silence) {
  return client_.GetMembers(urls, timeout, silence);
}

StatusOr<Versions> Transport::QueryVersions(const Urls& urls, Duration timeout) {
  return client_.GetVersions(urls, timeout);
}

Response<HashKvResult> Transport::QueryHashKv(const Urls& urls, Revision revision,
                                              Duration timeout) {
  const auto response = client_.HashKv(urls, context_.identity.cluster(), revision, timeout);
  if (response.ok()) return *response;
  return {.error = Error::kTimeout, .value = {}};
}

void Transport::Fetch(const Urls& urls, Topic topic, Duration timeout, Fetched done) {
  client_.Fetch(urls, topic, context_.identity.cluster(), timeout, std::move(done));
}

void Transport::DialSelf(const std::string& url, const std::function<void(Status)>& done) {
  client_.GetIncarnation(
      url, dial_timeout(),
      [own = context_.identity.incarnation(), done](const StatusOr<std::string>& found) {
        if (!found.ok()) return done(found.status());
        done(*found == own ? absl::OkStatus() : absl::NotFoundError("another process responds"));
      });
}

void Transport::HashKv(const Urls& urls, Revision revision, Completion<HashKvResult> done) {
  const bool queued = query_threads_.Run([this, urls, revision, done] {
    done(QueryHashKv(urls, revision, context_.timing.query_timeout));
  });
  if (!queued) done({.error = Error::kTooManyRequests, .value = {}});
}

void Transport::QueryDigest(const Urls& urls, Completion<DigestReport> done) {
  client_.GetDigest(urls, context_.identity.cluster(),
                    std::min(context_.timing.query_timeout, kDigestTimeout), std::move(done));
}

void Transport::PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                              Completion<std::vector<MemberInfo>> done) {
  client_.PromoteMember(urls, id, token, context_.timing.query_timeout, std::move(done));
}

void Transport::RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                           Completion<int64_t> done) {
  client_.RenewLease(urls, id, timeout, std::move(done));
}

void Transport::LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys, Duration timeout,
                                Completion<LeaseTtl> done) {
  client_.LeaseTimeToLive(urls, id, keys, timeout, std::move(done));
}

}  // namespace kvorum::server::peer
