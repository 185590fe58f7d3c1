#include "features/relay/receiver.h"

#include <utility>

#include "base/strings.h"

namespace kvorum::relay {

void Receiver::Serve(uint64_t id, const http::Request* request, Respond respond) {
  std::optional<Envelope> envelope = DecodeEnvelope(*request);
  if (!envelope) return respond(Refusal(400, "malformed relay request"));
  if (envelope->cluster != environment_.cluster()) {
    return respond(Refusal(412, "the server at this URL is not a member of this cluster"));
  }
  if (envelope->to != environment_.self()) {
    return respond(Refusal(412, "the server at this URL is another member"));
  }
  std::optional<std::vector<std::string>> urls = environment_.PeerUrls(envelope->from);
  if (!urls || urls->empty()) return respond(Refusal(412, "it does not know the relaying member"));
  if (pending_.size() >= kMaxRequests) {
    return respond(Refusal(429, "it is serving too many relayed requests"));
  }
  pending_[id] = {.announcement = request,
                  .envelope = *std::move(envelope),
                  .respond = std::move(respond),
                  .urls = *std::move(urls)};
  Fetch(id);
}

void Receiver::Fetch(uint64_t id) {
  Pending& pending = pending_.at(id);
  Envelope envelope = pending.envelope;
  std::swap(envelope.from, envelope.to);
  pending.operation = environment_.Send(
      {.url = pending.urls[pending.url], .path = kFetchPath, .headers = EncodeEnvelope(envelope)},
      [this, id](const StatusOr<http::Reply>& reply) { OnFetched(id, reply); });
  pending.timer = environment_.After(environment_.fetch_timeout(), [this, id] { FailAttempt(id); });
}

void Receiver::OnFetched(uint64_t id, const StatusOr<http::Reply>& reply) {
  std::optional<Forwarded> forwarded = reply.ok() ? DecodeForwarded(*reply) : std::nullopt;
  if (!forwarded) return FailAttempt(id);
  Pending& pending = pending_.at(id);
  const MemberId from = pending.envelope.from;
  const std::string& url = pending.urls[pending.url];
  environment_.Prefer(from, url);
  Caller& caller = forwarded->caller;
  if (!environment_.IsVerified(*pending.announcement, url)) {
    if (caller.is_certificate_user && environment_.auth_enabled()) {
      const std::string text =
          StrCat("member ", HexId(environment_.self()),
                 " accepts the user of a client certificate only over mTLS between the members; "
                 "log in with a password, or connect to that member");
      return Finish(
          id, EncodeOutcome({.status = RelayError(grpc::StatusCode::FAILED_PRECONDITION, text)}));
    }
    caller.certificate_name.clear();
    caller.is_certificate_user = false;
  }
  pending.timer = environment_.After(forwarded->timeout, [this, id] { Cancel(id); });
  pending.operation = environment_.Serve(*forwarded, from, [this, id](Outcome outcome) {
    Finish(id, EncodeOutcome(std::move(outcome)));
  });
}

// The sender may be a stranger, who must not learn what the member's peer URL has responded.
void Receiver::FailAttempt(uint64_t id) {
  Pending& pending = pending_.at(id);
  if (++pending.url < pending.urls.size()) return Fetch(id);
  Finish(id, Refusal(502, "it cannot fetch the request from the relaying member's peer URL"));
}

void Receiver::Finish(uint64_t id, http::Reply reply) {
  const auto node = pending_.extract(id);
  if (node) node.mapped().respond(std::move(reply));
}

void Receiver::Cancel(uint64_t id) { Finish(id, Refusal(503, "it has cancelled the request")); }

void Receiver::CancelAll() {
  while (!pending_.empty()) Cancel(pending_.begin()->first);
}

}  // namespace kvorum::relay
