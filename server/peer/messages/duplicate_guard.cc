#include "server/peer/messages/duplicate_guard.h"

#include <algorithm>

#include "base/strings.h"
#include "server/peer/link/duplicate_reports.h"
#include "server/version.h"

namespace kvorum::server::peer {
namespace {

constexpr int kServiceUnavailable = 503;

// The dialer of a stream ignores the status of a response without a version.
void RefuseProcess(http::Exchange& exchange, int status, std::string_view text) {
  http::Reply reply = http::TextReply(status, text);
  reply.headers.emplace_back("X-Server-Version", kServerVersion);
  exchange.Respond(std::move(reply));
}

void AskToRetry(http::Exchange& exchange) {
  RefuseProcess(exchange, kServiceUnavailable, "another process may be using this member ID");
}

}  // namespace

void DuplicateGuard::Admit(const std::shared_ptr<http::Exchange>& exchange,
                           std::function<void()> admitted) {
  std::string incarnation = context_->identity.IncarnationOf(peer_, exchange->request().headers);
  if (incarnation.empty()) return admitted();
  // A process that was admitted without a probe is checked once the peer's URL leads to another.
  const bool contested = ReadsFromOther(incarnation);
  if (incarnation == admitted_ && !contested) return admitted();
  if (Duplicate* const duplicate = FindDuplicate(incarnation)) return Reject(*duplicate, *exchange);
  if (!contested && std::ranges::none_of(channels_.writers, &StreamWriter::attached)) {
    admitted_ = std::move(incarnation);
    return admitted();
  }
  if (stopped_ || waiting_.size() == kMaxWaiting) return AskToRetry(*exchange);
  waiting_.push_back({std::move(incarnation), exchange, std::move(admitted)});
  Probe(nullptr);
}

void DuplicateGuard::Stop() {
  stopped_ = true;
  for (const Waiting& request : std::exchange(waiting_, {})) AskToRetry(*request.exchange);
}

bool DuplicateGuard::ReadsFromOther(const std::string& incarnation) const {
  return std::ranges::any_of(channels_.readers, [&incarnation](const auto& reader) {
    const std::string& source = reader->source();
    return !source.empty() && source != incarnation;
  });
}

DuplicateGuard::Duplicate* DuplicateGuard::FindDuplicate(const std::string& incarnation) {
  const auto it = std::ranges::find(duplicates_, incarnation, &Duplicate::incarnation);
  return it == duplicates_.end() ? nullptr : &*it;
}

void DuplicateGuard::Reject(Duplicate& duplicate, http::Exchange& exchange) {
  const TimePoint now = SystemClock().Now();
  const Duration interval = context_->timing.duplicate_probe_interval;
  // After two intervals, a second probe has had the same result.
  duplicate.confirmed = now - duplicate.since >= 2 * interval;
  if (now - probed_at_ >= interval) Probe(&duplicate);
  if (!duplicate.confirmed) return AskToRetry(exchange);
  context_->duplicates->OnPeerCloned(peer_, duplicate.host);
  RefuseProcess(exchange, http::kConflict, "another process responds at this member's peer URL");
}

void DuplicateGuard::Probe(const Duplicate* duplicate) {
  if (std::exchange(probing_, true)) return;
  http::Headers headers = context_->identity.request_headers();
  if (duplicate != nullptr && duplicate->confirmed) {
    headers.emplace_back(kDuplicateHeader, StrCat(duplicate->incarnation, " ", duplicate->host));
  }
  const Url url = channels_.picker->Pick();
  // A pooled connection may still lead to a host that no longer has the address.
  const http::Client::Call call = {.request = std::make_shared<const std::string>(http::RequestHead(
                                       "GET", "/raft/probing", http::HostHeader(url), headers, {})),
                                   .response_timeout = context_->timing.dial_timeout,
                                   .max_body_bytes = kMaxReplyBytes,
                                   .may_repeat = false};
  const auto on_reply = [self = shared_from_this()](const StatusOr<http::Reply>& reply) {
    std::string owner;
    if (reply.ok()) owner = self->context_->identity.IncarnationOf(self->peer_, reply->headers);
    self->context_->accept_loop->Post([self, owner] { self->OnProbed(owner); });
  };
  context_->dial_loop->Post(
      [context = context_, url, call, on_reply] { context->client->Send(url, call, on_reply); });
}

void DuplicateGuard::OnProbed(const std::string& owner) {
  probing_ = false;
  probed_at_ = SystemClock().Now();
  if (!owner.empty()) {
    for (const auto& reader : channels_.readers) reader->RedialUnlessFrom(owner);
    admitted_ = owner;
    std::erase_if(duplicates_, [&owner](const Duplicate& one) { return one.incarnation == owner; });
  }
  for (const Waiting& request : std::exchange(waiting_, {})) {
    if (owner.empty() && !ReadsFromOther(request.incarnation)) admitted_ = request.incarnation;
    if (request.incarnation == admitted_) {
      request.admitted();
      continue;
    }
    if (!owner.empty() && FindDuplicate(request.incarnation) == nullptr) {
      if (duplicates_.size() == kMaxDuplicates) duplicates_.pop_front();
      duplicates_.push_back({.incarnation = request.incarnation,
                             .host = request.exchange->request().remote_host,
                             .since = probed_at_});
    }
    AskToRetry(*request.exchange);
  }
}

}  // namespace kvorum::server::peer
