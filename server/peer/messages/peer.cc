#include "server/peer/messages/peer.h"

#include <utility>

#include "base/log/log.h"

namespace kvorum::server::peer {
namespace {

void LogDropped(const PeerContext& context, MemberId to, const raft::Message& message,
                std::string_view channel, bool active) {
  LOG_WARN("dropped internal Raft message since sending buffer is full",
           {"message-type", raft::Name(message.type)}, {"local-member-id", HexId(context.self())},
           {"from", HexId(message.from)}, {"remote-peer-id", HexId(to)},
           {"remote-peer-name", channel}, {"remote-peer-active", active});
}

}  // namespace

Peer::Peer(const PeerContext* context, MemberId id, std::vector<Url> urls)
    : context_(context),
      id_(id),
      status_(std::make_shared<PeerStatus>(context->self(), id)),
      picker_(std::make_shared<UrlPicker>(std::move(urls))),
      msgapp_writer_(std::make_shared<StreamWriter>(context, id, StreamKind::kMsgApp, status_)),
      message_writer_(std::make_shared<StreamWriter>(context, id, StreamKind::kMessage, status_)),
      msgapp_reader_(
          std::make_shared<StreamReader>(context, id, StreamKind::kMsgApp, picker_, status_)),
      message_reader_(
          std::make_shared<StreamReader>(context, id, StreamKind::kMessage, picker_, status_)),
      pipeline_(std::make_shared<Pipeline>(context, id, picker_, status_)),
      prober_(std::make_shared<Prober>(context, id, picker_, status_)),
      guard_(std::make_shared<DuplicateGuard>(
          context, id,
          DuplicateGuard::Channels{.picker = picker_,
                                   .readers = {msgapp_reader_, message_reader_},
                                   .writers = {msgapp_writer_, message_writer_}})) {}

void Peer::Start() {
  // Stop's tasks run after these.
  context_->accept_loop->Post([this] {
    msgapp_reader_->Start();
    message_reader_->Start();
  });
  context_->dial_loop->Post([this] { prober_->Start(); });
}

void Peer::Stop() {
  LOG_INFO("stopping remote peer", {"remote-peer-id", HexId(id_)});
  context_->dial_loop->PostAndWait([this] {
    pipeline_->Stop();
    prober_->Stop();
  });
  context_->accept_loop->PostAndWait([this] {
    msgapp_reader_->Stop();
    message_reader_->Stop();
    guard_->Stop();
    msgapp_writer_->Stop();
    message_writer_->Stop();
  });
  status_->Deactivate("keep", "peer", "stopped");
  LOG_INFO("stopped remote peer", {"remote-peer-id", HexId(id_)});
}

void Peer::Send(raft::Message message) {
  if (message.type == raft::MessageType::kHeartbeatResp) prober_->NoteLeader();
  const std::optional<std::string_view> full = TryChannels(&message);
  if (!full) return;
  LogDropped(*context_, id_, message, *full, status_->active());
  status_->metrics().SendFailed();
  context_->handler->OnUnreachable(id_);
  if (message.type == raft::MessageType::kSnap) context_->handler->OnSnapshotSent(id_, false);
}

std::optional<std::string_view> Peer::TryChannels(raft::Message* message) {
  using Result = MessageQueue::Result;
  const bool is_snapshot = message->type == raft::MessageType::kSnap;
  if (message->type == raft::MessageType::kApp) {
    const Result result = msgapp_writer_->Push(std::move(*message));
    if (result == Result::kFull) return "streamMsgAppV2";
    if (result != Result::kClosed) return std::nullopt;
  }
  if (!is_snapshot) {
    const Result result = message_writer_->Push(std::move(*message));
    if (result == Result::kFull) return "streamMsg";
    if (result != Result::kClosed) return std::nullopt;
  }
  if (pipeline_->Push(std::move(*message))) return std::nullopt;
  return "pipeline";
}

void Peer::Attach(StreamKind kind, std::shared_ptr<http::Exchange> exchange) {
  const auto& writer = kind == StreamKind::kMsgApp ? msgapp_writer_ : message_writer_;
  writer->Attach(std::move(exchange));
}

Remote::Remote(const PeerContext* context, MemberId id, std::vector<Url> urls)
    : context_(context),
      id_(id),
      status_(std::make_shared<PeerStatus>(context->self(), id)),
      pipeline_(std::make_shared<Pipeline>(
          context, id, std::make_shared<UrlPicker>(std::move(urls)), status_)) {}

void Remote::Stop() {
  context_->dial_loop->PostAndWait([this] { pipeline_->Stop(); });
}

void Remote::Send(raft::Message message) {
  if (pipeline_->Push(std::move(message))) return;
  // NOLINTNEXTLINE(bugprone-use-after-move): Push leaves a rejected message intact.
  LogDropped(*context_, id_, message, "pipeline", status_->active());
  status_->metrics().SendFailed();
}

}  // namespace kvorum::server::peer
