// The routes under /raft; see routes.h.

#include <absl/strings/str_split.h>

#include <optional>
#include <utility>

#include "base/log/log.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "server/peer/codec/codec.h"
#include "server/peer/link/metrics.h"
#include "server/peer/transport/routes.h"
#include "server/version.h"

namespace kvorum::server::peer {
namespace {

constexpr std::string_view kStreamPrefix = "/raft/stream/";

struct RequestedStream {
  StreamKind kind;
  std::string_view id;
};

std::optional<RequestedStream> ParseStreamPath(std::string_view path) {
  path.remove_prefix(kStreamPrefix.size());
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const std::string_view kind = path.substr(0, slash);
  const std::string_view id = path.substr(slash + 1);
  if (kind == "msgapp") return RequestedStream{StreamKind::kMsgApp, id};
  if (kind == "message") return RequestedStream{StreamKind::kMessage, id};
  return std::nullopt;
}

}  // namespace

bool Routes::HandleRaft(const Exchange& exchange) {
  const std::string& path = exchange->request().path;
  if (path == "/raft") {
    Pipeline(exchange);
  } else if (path == "/raft/snapshot") {
    Snapshot(exchange, SnapshotRequest::kBboltFile);
  } else if (path == kCheckpointFormatsPath) {
    CheckpointFormats(exchange);
  } else if (path == kCheckpointOfferPath) {
    Snapshot(exchange, SnapshotRequest::kCheckpointOffer);
  } else if (path == kCheckpointFilesPath) {
    Snapshot(exchange, SnapshotRequest::kCheckpointFiles);
  } else if (path == "/raft/probing") {
    Probing(exchange);
  } else if (path.starts_with(kStreamPrefix)) {
    Stream(exchange);
  } else {
    return false;
  }
  return true;
}

// Registers an unknown sender as a remote, so that this member can respond to it.
void Routes::RememberSender(const http::Request& request) {
  const std::optional<uint64_t> from = ParseHexId(request.HeaderText("X-Server-From"));
  const std::string urls = request.HeaderText("X-PeerURLs");
  if (!from || urls.empty() || context_->handler->IsRemoved(MemberId(*from))) return;
  registry_->AddRemote(MemberId(*from), absl::StrSplit(urls, ','));
}

void Routes::AdmitSender(const Exchange& exchange, std::function<void()> admitted) {
  const std::optional<uint64_t> from = ParseHexId(exchange->request().HeaderText("X-Server-From"));
  Admit(MemberId(from.value_or(0)), exchange, std::move(admitted));
}

void Routes::Admit(MemberId from, const Exchange& exchange, std::function<void()> admitted) {
  if (HasOtherDirectory(*context_, from, exchange->request().headers)) {
    return RefuseStream(exchange, http::kPreconditionFailed, kOtherDirectory);
  }
  registry_->Admit(from, exchange, std::move(admitted));
}

void Routes::Pipeline(const Exchange& exchange) {
  if (!AllowMethod(exchange, "POST")) return;
  if (const auto refusal = context_->identity.Refusal(exchange->request())) {
    Reply(exchange, http::TextReply(412, *refusal));
    return;
  }
  RememberSender(exchange->request());
  AdmitSender(exchange, [this, exchange] {
    bodies_.Read(exchange, kMaxMessageBytes, [this, exchange](StatusOr<std::string> body) {
      OnPipelineBody(exchange, std::move(body));
    });
  });
}

void Routes::OnPipelineBody(const Exchange& exchange, StatusOr<std::string> body) {
  const std::string local = HexId(context_->self());
  if (!body.ok()) {
    LOG_WARN("failed to read Raft message", {"local-member-id", local}, {"error", body.status()});
    CountBadRequest(exchange->request().remote_host);
    Reply(exchange, http::TextReply(400, "error reading raft message"));
    return;
  }
  StatusOr<raft::Message> message = DecodeMessage(*body);
  if (!message.ok()) {
    LOG_WARN("failed to unmarshal Raft message", {"local-member-id", local},
             {"error", message.status()});
    CountBadRequest(exchange->request().remote_host);
    Reply(exchange, http::TextReply(400, "error unmarshalling raft message"));
    return;
  }
  registry_->CountReceived(message->from, body->size());
  const Delivery delivery = Deliver(*context_, std::move(*message));
  if (delivery == Delivery::kTaken) {
    Reply(exchange, {.status = 204});
    return;
  }
  // Never responds with 403, which would make a healthy etcd member exit.
  LOG_WARN("failed to process Raft message", {"local-member-id", local},
           {"error",
            delivery == Delivery::kRefused ? "not for this member" : "receiving buffer is full"});
  Reply(exchange, http::AndClose(http::TextReply(500, "error processing raft message")));
}

void Routes::CheckpointFormats(const Exchange& exchange) {
  if (AllowMethod(exchange, "GET")) Reply(exchange, http::TextReply(200, kCheckpointFormat));
}

void Routes::Snapshot(const Exchange& exchange, SnapshotRequest kind) {
  if (!AllowMethod(exchange, "POST")) {
    CountUnknownSnapshotFailure();
    return;
  }
  if (const auto refusal = context_->identity.Refusal(exchange->request())) {
    CountUnknownSnapshotFailure();
    Reply(exchange, http::TextReply(412, *refusal));
    return;
  }
  RememberSender(exchange->request());
  AdmitSender(exchange, [this, exchange, kind] { snapshots_.Handle(exchange, kind); });
}

void Routes::Stream(const Exchange& exchange) {
  if (!AllowMethod(exchange, "GET")) return;
  const http::Request& request = exchange->request();
  if (const auto refusal = context_->identity.Refusal(request)) {
    RefuseStream(exchange, 412, *refusal);
    return;
  }
  const std::optional<RequestedStream> path = ParseStreamPath(request.path);
  if (!path) {
    RefuseStream(exchange, 404, "invalid path");
    return;
  }
  const std::optional<uint64_t> from = ParseHexId(path->id);
  if (!from) {
    LOG_WARN("failed to parse path into ID", {"local-member-id", HexId(context_->self())},
             {"path", path->id});
    RefuseStream(exchange, 404, "invalid from");
    return;
  }
  AcceptStream(exchange, MemberId(*from), path->kind);
}

void Routes::AcceptStream(const Exchange& exchange, MemberId from, StreamKind kind) {
  const std::string local = HexId(context_->self());
  const http::Request& request = exchange->request();
  if (context_->handler->IsRemoved(from)) {
    // A sender that addresses an ID which never existed here has been recovered from quorum loss,
    // and has given this URL to a new member. Status 410 would make it exit.
    const MemberId to(ParseHexId(request.HeaderText("X-Raft-To")).value_or(0));
    if (to != context_->self() && !registry_->IsPeer(to) && !context_->handler->IsRemoved(to)) {
      return RefuseStream(exchange, 412, "to field mismatch");
    }
    LOG_WARN("rejected stream from remote peer because it was removed", {"local-member-id", local},
             {"remote-peer-id-stream-handler", local}, {"remote-peer-id-from", HexId(from)});
    RefuseStream(exchange, 410, "removed member");
    return;
  }
  if (!registry_->IsPeer(from)) {
    // The sender belongs to another cluster with the same ID, or its addition is not applied here
    // yet.
    const std::string urls = request.HeaderText("X-PeerURLs");
    if (!urls.empty()) registry_->AddRemote(from, absl::StrSplit(urls, ','));
    LOG_WARN("failed to find remote peer in cluster", {"local-member-id", local},
             {"remote-peer-id-stream-handler", local}, {"remote-peer-id-from", HexId(from)},
             {"cluster-id", HexId(context_->identity.cluster())});
    RefuseStream(exchange, 404, "error sender not found");
    return;
  }
  if (const std::string to = request.HeaderText("X-Raft-To"); to != local) {
    // A sender that has bootstrapped again may address the member that this one has replaced.
    if (HasOtherDirectory(*context_, from, request.headers)) {
      return RefuseStream(exchange, http::kPreconditionFailed, kOtherDirectory);
    }
    LOG_WARN("ignored streaming request; ID mismatch", {"local-member-id", local},
             {"remote-peer-id-stream-handler", local}, {"remote-peer-id-header", to},
             {"remote-peer-id-from", HexId(from)},
             {"cluster-id", HexId(context_->identity.cluster())});
    RefuseStream(exchange, 412, "to field mismatch");
    return;
  }
  Admit(from, exchange,
        [this, from, kind, exchange] { registry_->AttachStream(from, kind, exchange); });
}

void Routes::RefuseStream(const Exchange& exchange, int status, std::string_view text) const {
  http::Reply reply = http::TextReply(status, text);
  reply.headers.emplace_back("X-Server-Version", kServerVersion);
  Reply(exchange, std::move(reply));
}

}  // namespace kvorum::server::peer
