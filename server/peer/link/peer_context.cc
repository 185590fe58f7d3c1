#include "server/peer/link/peer_context.h"

#include <optional>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server::peer {

bool HasOtherDirectory(const PeerContext& context, MemberId member, const http::Headers& headers) {
  const std::optional<DirectoryId> directory = context.identity.DirectoryOf(member, headers);
  return directory && !context.handler->AdmitsDirectory(member, *directory);
}

Delivery Deliver(const PeerContext& context, raft::Message message) {
  if (context.handler->IsRemoved(message.from)) {
    LOG_WARN("rejected Raft message from removed member",
             {"local-member-id", HexId(context.self())},
             {"removed-member-id", HexId(message.from)});
    return Delivery::kRefused;
  }
  if (message.to != context.self()) {
    LOG_WARN("rejected Raft message to mismatch member", {"local-member-id", HexId(context.self())},
             {"mismatch-member-id", HexId(message.to)});
    return Delivery::kRefused;
  }
  return context.handler->Receive(std::move(message)) ? Delivery::kTaken : Delivery::kDropped;
}

Status CheckPostReply(const PeerContext& context, MemberId to, const std::string& url,
                      const http::Reply& reply) {
  constexpr int kForbidden = 403;
  if (reply.status == http::kNoContent) return absl::OkStatus();
  // A proxy, or a web server that has taken over a dead peer's address, may respond with 403 too.
  const std::string* const cluster = http::FindHeader(reply.headers, "X-Etcd-Cluster-ID");
  if (reply.status == kForbidden && cluster != nullptr &&
      *cluster == HexId(context.identity.cluster())) {
    context.handler->OnRemovedFromCluster();
    return absl::PermissionDeniedError("the member has been permanently removed from the cluster");
  }
  std::string_view text = reply.body;
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (reply.status != http::kPreconditionFailed) {
    return absl::UnavailableError(
        StrCat("unexpected http status ", reply.status, " while posting to \"", url, "\""));
  }
  if (text == kIncompatibleVersion) {
    LOG_ERROR("request sent was ignored by peer", {"remote-peer-id", HexId(to)});
  } else if (text == kClusterIdMismatch) {
    LOG_ERROR("request sent was ignored due to cluster ID mismatch", {"remote-peer-id", HexId(to)},
              {"remote-peer-cluster-id", cluster == nullptr ? "" : cluster->c_str()},
              {"local-member-cluster-id", HexId(context.identity.cluster())});
  } else {
    return absl::FailedPreconditionError(
        StrCat("unhandled error \"", text, "\" when precondition failed"));
  }
  return absl::FailedPreconditionError(ToAbsl(text));
}

}  // namespace kvorum::server::peer
