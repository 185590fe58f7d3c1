#include "server/peer/messages/pipeline.h"

#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/peer/codec/codec.h"

namespace kvorum::server::peer {
namespace {

// The receiver responds once Raft has the message, and etcd holds a forwarded proposal while there
// is no leader. etcd has no timeout here, but without one a dead host would occupy a worker
// forever.
constexpr Duration kPostTimeout = std::chrono::seconds(30);

}  // namespace

struct Pipeline::Sending {
  uint64_t id;
  Url url;
  std::shared_ptr<const raft::Message> message;
  size_t bytes;
  size_t attempts;
  std::shared_ptr<bool> sent = std::make_shared<bool>(false);
};

Pipeline::Pipeline(const PeerContext* context, MemberId to, std::shared_ptr<UrlPicker> picker,
                   std::shared_ptr<PeerStatus> status)
    : context_(context), to_(to), picker_(std::move(picker)), status_(std::move(status)) {
  queue_.Open();
  LOG_INFO("started HTTP pipelining with remote peer", {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(to_)});
}

bool Pipeline::Push(raft::Message&& message) {
  switch (queue_.Push(std::move(message))) {
    case MessageQueue::Result::kQueuedFirst:
      context_->dial_loop->Post([self = shared_from_this()] { self->Pump(); });
      return true;
    case MessageQueue::Result::kQueued:
      return true;
    case MessageQueue::Result::kFull:
    case MessageQueue::Result::kClosed:
      return false;
  }
  return false;
}

void Pipeline::Stop() {
  stopped_ = true;
  queue_.Close();
  for (const auto& [id, request] : std::exchange(requests_, {})) {
    if (const auto closable = request.lock()) closable->Close();
  }
  LOG_INFO("stopped HTTP pipelining with remote peer", {"local-member-id", HexId(context_->self())},
           {"remote-peer-id", HexId(to_)});
}

void Pipeline::Pump() {
  while (!stopped_ && workers_ < kPipelineWorkers) {
    std::vector<raft::Message> one = queue_.Take(1, 0);
    if (one.empty()) return;
    Post(std::make_shared<const raft::Message>(std::move(one.front())), picker_->urls().size());
  }
}

void Pipeline::Post(const std::shared_ptr<const raft::Message>& message, size_t attempts) {
  ++workers_;
  Sending sending = {.id = next_request_++,
                     .url = picker_->Pick(),
                     .message = message,
                     .bytes = MessageSize(*message),
                     .attempts = attempts};
  http::Headers headers = context_->identity.request_headers();
  headers.emplace_back("Content-Type", "application/protobuf");
  std::string request = http::RequestHead("POST", "/raft", http::HostHeader(sending.url), headers,
                                          {.bytes = sending.bytes});
  request.reserve(request.size() + sending.bytes);
  AppendMessage(&request, *message);
  http::Client::Call call = {
      .request = std::make_shared<const std::string>(std::move(request)),
      .response_timeout = kPostTimeout,
      .max_body_bytes = kMaxReplyBytes,
      // Raft tolerates duplicates of other messages, but would append a proposal twice.
      .may_repeat = message->type != raft::MessageType::kProp,
      .sent = sending.sent};
  requests_[sending.id] =
      context_->client->Send(sending.url, std::move(call),
                             [self = shared_from_this(), sending](StatusOr<http::Reply> reply) {
                               self->OnReply(sending, std::move(reply));
                             });
}

void Pipeline::OnReply(const Sending& sending, StatusOr<http::Reply> reply) {
  --workers_;
  requests_.erase(sending.id);
  if (stopped_) return;
  Status status = reply.status();
  if (reply.ok()) status = CheckPostReply(*context_, to_, sending.url.text + "/raft", *reply);
  if (status.ok()) {
    status_->Activate();
    status_->metrics().sent_bytes().Add(sending.bytes);
  } else {
    picker_->Unreachable(sending.url);
    if (!*sending.sent && sending.attempts > 1) return Post(sending.message, sending.attempts - 1);
    status_->Deactivate("write", "pipeline", ToStd(status.message()));
    status_->metrics().SendFailed();
    context_->handler->OnUnreachable(to_);
  }
  if (sending.message->type == raft::MessageType::kSnap) {
    context_->handler->OnSnapshotSent(to_, status.ok());
  }
  Pump();
}

}  // namespace kvorum::server::peer
