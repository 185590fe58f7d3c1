#include "tests/sim/peer_endpoint.h"

#include <algorithm>

#include "base/strings.h"
#include "server/peer/codec/codec.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

constexpr Duration kRedialInterval = std::chrono::milliseconds(100);
constexpr Duration kRemovalCheckInterval = std::chrono::seconds(1);

CoveragePoint message_dropped("fault: message dropped");
CoveragePoint message_duplicated("fault: message duplicated");
CoveragePoint message_reordered("fault: message delayed and reordered");
CoveragePoint directory_rejected("procedure: member that missed a restore rejected its peer");

}  // namespace

// ---- Lifecycle and peers ----

Status Network::PeerEndpoint::Open(MemberId self, ClusterId cluster) {
  self_ = self;
  cluster_ = cluster;
  return absl::OkStatus();
}

void Network::PeerEndpoint::Start(server::peer::Handler* handler) {
  handler_ = handler;
  network_.hosts_[node_].directory = handler->OwnDirectory();
  started_at_ = network_.scheduler_.Now();
  process_.After(kRemovalCheckInterval, "peer-dial", [this] { CheckForRemoval(); });
}

void Network::PeerEndpoint::Stop() {
  handler_ = nullptr;
  stopped_ = true;
  for (const auto& [number, fail] : std::exchange(pending_, {})) fail(server::Error::kStopped);
}

void Network::PeerEndpoint::AddPeer(MemberId id, const Urls& urls) {
  if (const std::optional<size_t> node = network_.NodeAt(urls)) peers_.emplace(id, *node);
}

void Network::PeerEndpoint::UpdatePeer(MemberId id, const Urls& urls) {
  if (peers_.erase(id) > 0) AddPeer(id, urls);
}

void Network::PeerEndpoint::RemovePeer(MemberId id) {
  peers_.erase(id);
  remotes_.erase(id);
}

Network::PeerEndpoint* Network::PeerEndpoint::MemberAt(size_t node) const {
  PeerEndpoint* const other = network_.Listening(node);
  return other != nullptr && other->cluster_ == cluster_ ? other : nullptr;
}

std::optional<size_t> Network::PeerEndpoint::NodeOf(MemberId id) const {
  for (const auto* const known : {&peers_, &remotes_}) {
    if (const auto it = known->find(id); it != known->end()) return it->second;
  }
  return std::nullopt;
}

std::optional<TimePoint> Network::PeerEndpoint::ActiveSince(MemberId id) const {
  const auto it = peers_.find(id);
  const PeerEndpoint* const other = it == peers_.end() ? nullptr : MemberAt(it->second);
  if (other == nullptr || other->self_ != id) return std::nullopt;
  const Duration since = std::max({started_at_, other->started_at_,
                                   network_.hosts_[node_].links[other->node_].cut_until,
                                   network_.hosts_[other->node_].links[node_].cut_until});
  const Duration now = network_.scheduler_.Now();
  if (since > now) return std::nullopt;
  // The clock drifts, but the result must stay the same for as long as the connection lasts.
  return local_times_.try_emplace(since, process_.clock().Now() - (now - since)).first->second;
}

void Network::PeerEndpoint::OnConnectionClosed(const PeerEndpoint& other) {
  // The close, the next dial and its refusal each cross the link.
  const Duration delay = 3 * network_.Distance(node_, other.node_) +
                         network_.draw_.Between(network_.latency_, kRedialInterval);
  process_.After(delay, "peer-dial", [this, id = other.self_, node = other.node_] {
    const bool refused = network_.Listening(node) == nullptr && !network_.IsCut(node, node_) &&
                         !network_.IsCut(node_, node);
    if (refused && listening() && peers_.contains(id)) handler_->OnProcessEnded(id);
  });
}

void Network::PeerEndpoint::CheckForRemoval() {
  if (!listening()) return;
  process_.After(kRemovalCheckInterval, "peer-dial", [this] { CheckForRemoval(); });
  DialWaitingPeers();
  if (network_.exchanges_directory_ids_) PresentDirectory();
  for (const auto& [id, node] : peers_) {
    if (ActiveSince(id) && network_.Listening(node)->handler_->IsRemoved(self_)) {
      return handler_->OnRemovedFromCluster();
    }
  }
}

void Network::PeerEndpoint::PresentDirectory() {
  for (const auto& [id, node] : peers_) {
    if (!ActiveSince(id)) continue;
    if (MemberAt(node)->AdmitsDirectoryOf(self_, node_)) {
      handler_->OnDirectoryAccepted(id);
    } else {
      directory_rejected.Hit();
      handler_->OnDirectoryRejected(id);
    }
  }
}

bool Network::PeerEndpoint::AdmitsDirectoryOf(MemberId id, size_t node) {
  return !network_.exchanges_directory_ids_ ||
         handler_->AdmitsDirectory(id, network_.hosts_[node].directory);
}

// ---- Raft messages ----

void Network::PeerEndpoint::Send(std::vector<raft::Message> messages) {
  for (const raft::Message& message : messages) {
    tap_.on_sent(message);
    const std::optional<size_t> to = NodeOf(message.to);
    if (to && listening()) SendOne(message, *to);
  }
}

void Network::PeerEndpoint::SendOne(const raft::Message& message, size_t to) {
  Draw& draw = network_.draw_;
  const PacketLoss& loss = network_.LossOf(node_, to);
  PeerEndpoint* const receiver = MemberAt(to);
  const bool dropped = draw.OneIn(loss.drop_one_in);
  if (dropped) message_dropped.Hit();
  if (dropped || receiver == nullptr || network_.IsCut(node_, to)) {
    TraceMessage("lost to", message, to);
    // A sender does not notice every loss.
    if (draw.OneIn(2)) handler_->OnUnreachable(message.to);
    return;
  }
  std::string bytes;
  server::peer::AppendMessage(&bytes, message);
  if (message.type != raft::MessageType::kProp || message.term != Term(0)) {
    last_sent_[message.type] = {.to = to, .bytes = bytes};
    if (draw.OneIn(loss.duplicate_one_in)) {
      message_duplicated.Hit();
      SendLate(bytes, to, network_.DrawLongDelay());
    }
  }
  if (draw.OneIn(loss.delay_one_in)) {
    message_reordered.Hit();
    return SendLate(bytes, to, network_.DrawLongDelay());
  }
  const Stream kind =
      message.type == raft::MessageType::kApp ? Stream::kAppends : Stream::kMessages;
  const Duration delay = network_.DrawStreamDelay(node_, to, kind);
  // Tasks run in any order, so each delivers the oldest message instead of its own.
  std::deque<std::string>& stream = receiver->streams_[{node_, kind}];
  stream.push_back(std::move(bytes));
  receiver->process_.After(delay, "peer", [receiver, &stream, from = node_] {
    const std::string oldest = std::move(stream.front());
    stream.pop_front();
    receiver->Deliver(oldest, from);
  });
}

void Network::PeerEndpoint::RepeatLastMessages(Duration time) {
  for (const auto& [type, sent] : last_sent_) {
    if (network_.IsCut(node_, sent.to)) continue;
    SendLate(sent.bytes, sent.to, network_.draw_.Between(Duration(0), time));
  }
}

void Network::PeerEndpoint::SendLate(const std::string& bytes, size_t to, Duration delay) {
  delay += network_.Distance(node_, to);
  network_.scheduler_.world().After(delay, "late message", [this, bytes, to] {
    PeerEndpoint* const receiver = MemberAt(to);
    if (receiver == nullptr) return;
    receiver->process_.Post("peer",
                            [receiver, bytes, from = node_] { receiver->Deliver(bytes, from); });
  });
}

bool Network::PeerEndpoint::Deliver(const std::string& bytes, size_t from) {
  StatusOr<raft::Message> message = server::peer::DecodeMessage(bytes);
  if (!message.ok()) network_.scheduler_.Fail(message.status().ToString());
  if (!listening() || message->to != self_ || handler_->IsRemoved(message->from)) return false;
  if (!AdmitsDirectoryOf(message->from, from)) return false;
  remotes_[message->from] = from;
  network_.scheduler_.trace().Mix(bytes);
  TraceMessage("from", *message, from);
  tap_.on_received(*message);
  return handler_->Receive(*std::move(message));
}

void Network::PeerEndpoint::TraceMessage(std::string_view verb, const raft::Message& message,
                                         size_t other) {
  using Type = raft::MessageType;
  const bool announces = message.type == Type::kHeartbeat && message.index > Index(0);
  if (!announces && (message.type == Type::kHeartbeat || message.type == Type::kHeartbeatResp)) {
    return;
  }
  network_.scheduler_.Trace(StrCat(
      raft::Name(message.type), " ", verb, " n", other, " term=", message.term.value(), " log=",
      message.log_term.value(), "/", message.index.value(), " entries=", message.entries.size(),
      " commit=", message.commit.value(), message.reject ? " reject" : ""));
}

}  // namespace kvorum::sim
