#include "features/relay/sender.h"

#include <algorithm>
#include <utility>

#include "base/constant_time.h"
#include "base/random.h"
#include "base/strings.h"
#include "base/url_credentials.h"

namespace kvorum::relay {
namespace {

using grpc::StatusCode;

grpc::Status MemberError(StatusCode code, MemberId id, std::string_view text) {
  return RelayError(code, StrCat("member ", HexId(id), " ", text));
}

}  // namespace

void Sender::Send(uint64_t id, Forwarded forwarded, Done done) {
  const MemberId to(forwarded.request.member_id());
  std::optional<std::vector<std::string>> urls = environment_.PeerUrls(to);
  if (!urls) return done({.status = MemberError(StatusCode::NOT_FOUND, to, "not found")});
  if (const grpc::Status refused = CheckLimits(to, forwarded); !refused.ok()) {
    return done({.status = refused});
  }
  Pending& pending = pending_[id];
  pending = {.to = to,
             .forwarded = std::move(forwarded),
             .done = std::move(done),
             .urls = *std::move(urls)};
  pending.timer = environment_.After(pending.forwarded.timeout, [this, id, to] {
    Cancel(id, MemberError(StatusCode::UNAVAILABLE, to, "did not respond in time"));
  });
  if (to == environment_.self()) {
    pending.operation = environment_.Serve(
        pending.forwarded, to, [this, id](Outcome outcome) { Finish(id, std::move(outcome)); });
  } else if (pending.urls.empty()) {
    Cancel(id, MemberError(StatusCode::UNAVAILABLE, to, "has no peer URL"));
  } else {
    Announce(id);
  }
}

grpc::Status Sender::CheckLimits(MemberId to, const Forwarded& forwarded) const {
  if (forwarded.request.ByteSizeLong() > kMaxRequestBytes ||
      forwarded.caller.bytes() > kMaxCallerBytes) {
    return RelayError(StatusCode::INVALID_ARGUMENT, "the request or its token is too large");
  }
  const auto to_member = static_cast<size_t>(
      std::ranges::count_if(pending_, [to](const auto& entry) { return entry.second.to == to; }));
  if (pending_.size() >= kMaxRequests || to_member >= kMaxRequestsPerMember) {
    return RelayError(StatusCode::RESOURCE_EXHAUSTED, "too many requests are being relayed");
  }
  return grpc::Status::OK;
}

// Each URL gets its own ticket, so that of a failed attempt is worthless.
void Sender::Announce(uint64_t id) {
  Pending& pending = pending_.at(id);
  pending.ticket = SecretBytes(kTicketBytes);
  const Envelope envelope = {environment_.cluster(), environment_.self(), pending.to,
                             pending.ticket};
  pending.operation =
      environment_.Send({.url = pending.urls[pending.url],
                         .path = kAnnouncePath,
                         .headers = EncodeEnvelope(envelope)},
                        [this, id](StatusOr<http::Reply> reply) { OnReply(id, std::move(reply)); });
  pending.fetch_timer = environment_.After(environment_.fetch_timeout(),
                                           [this, id] { FailAttempt(id, "timed out"); });
}

http::Reply Sender::ServeFetch(const http::Request& request) {
  const std::optional<Envelope> envelope = DecodeEnvelope(request);
  if (!envelope) return Refusal(400, "malformed relay request");
  if (envelope->cluster == environment_.cluster() && envelope->to == environment_.self()) {
    for (auto& [id, pending] : pending_) {
      if (pending.to != envelope->from || !ConstantTimeEquals(pending.ticket, envelope->ticket))
        continue;
      pending.ticket.clear();
      pending.fetch_timer = nullptr;
      environment_.Prefer(pending.to, pending.urls[pending.url]);
      return EncodeForwarded(pending.forwarded);
    }
  }
  return Refusal(403, "unknown ticket");
}

void Sender::OnReply(uint64_t id, StatusOr<http::Reply> reply) {
  if (!reply.ok()) return FailAttempt(id, std::string(reply.status().message()));
  const bool fetched = pending_.at(id).ticket.empty();
  if (!fetched && reply->status == http::kNotFound) return IdentifyServer(id);
  const std::string reason = ReasonOf(*reply);
  std::optional<Outcome> outcome = DecodeOutcome(*std::move(reply));
  if (!fetched || !outcome) return FailAttempt(id, reason);
  Finish(id, *std::move(outcome));
}

// Callers take Unimplemented as a sign of life, but any HTTP server can respond with 404.
void Sender::IdentifyServer(uint64_t id) {
  Pending& pending = pending_.at(id);
  const std::string url = pending.urls[pending.url];
  pending.operation = environment_.Send(
      {.url = url, .method = "GET", .path = "/members"},
      [this, id, url, to = pending.to](const StatusOr<http::Reply>& reply) {
        if (!reply.ok()) return FailAttempt(id, std::string(reply.status().message()));
        if (!NamesCluster(*reply, environment_.cluster())) {
          return FailAttempt(id, "the server at this URL is not a member of this cluster");
        }
        environment_.Prefer(to, url);
        Cancel(id, MemberError(StatusCode::UNIMPLEMENTED, to,
                               "runs etcd or an earlier release of kvorum"));
      });
}

// A fetched request is not repeated, because it may be a sample that lasts a minute.
void Sender::FailAttempt(uint64_t id, const std::string& reason) {
  Pending& pending = pending_.at(id);
  const std::string url = MaskUrlCredentials(pending.urls[pending.url]);
  if (!pending.ticket.empty() && ++pending.url < pending.urls.size()) return Announce(id);
  Cancel(id, MemberError(StatusCode::UNAVAILABLE, pending.to,
                         StrCat("did not respond at ", url, ": ", MaskUrlCredentials(reason))));
}

void Sender::Finish(uint64_t id, Outcome outcome) {
  const auto node = pending_.extract(id);
  if (node) node.mapped().done(std::move(outcome));
}

void Sender::CancelAll(const grpc::Status& status) {
  while (!pending_.empty()) Cancel(pending_.begin()->first, status);
}

}  // namespace kvorum::relay
