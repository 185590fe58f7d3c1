// Fuzzes the decoders of the relay's peer protocol. The input is an HTTP status on the first line,
// one "Name: value" line per header, an empty line, and the body.
#include <algorithm>
#include <optional>
#include <string>

#include "base/check.h"
#include "base/parse_number.h"
#include "base/serialize.h"
#include "base/utf8.h"
#include "features/relay/methods.h"
#include "features/relay/protocol.h"
#include "tests/fuzz/target.h"

namespace kvorum::relay::relay_fuzz {
namespace {

// The decoders shorten the other member's texts, and may then escape each byte as four characters.
constexpr size_t kReasonBytesMax = 4 * 200;
constexpr size_t kErrorBytesMax = 4 * 4096;

// Removes the text up to `separator` and the separator from `bytes`, and returns that text.
std::string_view TakeUntil(std::string_view* bytes, std::string_view separator) {
  const std::string_view text = bytes->substr(0, bytes->find(separator));
  bytes->remove_prefix(std::min(text.size() + separator.size(), bytes->size()));
  return text;
}

http::Reply ReplyOf(std::string_view bytes) {
  http::Reply reply = {.status = ParseNumber<int>(TakeUntil(&bytes, "\n")).value_or(http::kOk)};
  for (std::string_view line; !(line = TakeUntil(&bytes, "\n")).empty();) {
    const std::string_view name = TakeUntil(&line, ": ");
    reply.headers.emplace_back(name, line);
  }
  reply.body = bytes;
  return reply;
}

void FuzzEnvelope(const http::Headers& headers) {
  const std::optional<Envelope> envelope = DecodeEnvelope({.headers = headers});
  if (!envelope) return;
  // The sender marks a used ticket by clearing it, so an empty ticket would match it.
  CHECK_EQ(envelope->ticket.size(), kTicketBytes);
  CHECK(NamesCluster({.headers = headers}, envelope->cluster));
  const std::optional<Envelope> again = DecodeEnvelope({.headers = EncodeEnvelope(*envelope)});
  CHECK(again && again->cluster == envelope->cluster && again->from == envelope->from &&
        again->to == envelope->to && again->ticket == envelope->ticket);
}

void CheckRoundTrip(const Forwarded& forwarded) {
  const http::Reply encoded = EncodeForwarded(forwarded);
  for (const auto& [name, value] : encoded.headers) {
    CHECK(std::ranges::all_of(value, [](char c) { return c > ' ' && c <= '~'; })) << name;
  }
  const std::optional<Forwarded> again = DecodeForwarded(encoded);
  CHECK(again && again->timeout == forwarded.timeout);
  CHECK(SerializeBounded(again->request) == encoded.body);
  const Caller& caller = forwarded.caller;
  CHECK(again->caller.address == caller.address && again->caller.token == caller.token &&
        again->caller.certificate_name == caller.certificate_name &&
        again->caller.is_certificate_user == caller.is_certificate_user);
}

void FuzzForwarded(const http::Reply& reply) {
  const std::optional<Forwarded> forwarded = DecodeForwarded(reply);
  if (!forwarded) return;
  CHECK_EQ(reply.status, http::kOk);
  CHECK(forwarded->timeout >= Duration::zero() && forwarded->timeout <= kMaxTimeout);
  CheckRoundTrip(*forwarded);

  const kvorumpb::RelayRequest& request = forwarded->request;
  if (MethodOf(request) == nullptr) return;
  CHECK_LT(InnerRequest(request).ByteSizeLong(), request.ByteSizeLong());
  kvorumpb::RelayResponse response;
  (void)InnerResponse(request, &response);
  CHECK_EQ(static_cast<int>(response.response_case()), static_cast<int>(request.request_case()));
}

void FuzzOutcome(const http::Reply& reply) {
  const std::optional<Outcome> outcome = DecodeOutcome(reply);
  if (!outcome) return;
  CHECK_EQ(reply.status, http::kOk);
  const grpc::StatusCode code = outcome->status.error_code();
  CHECK(code >= grpc::StatusCode::OK && code <= grpc::StatusCode::UNAUTHENTICATED);
  CHECK(outcome->status.ok() ? outcome->response == reply.body : outcome->response.empty());
  const std::string message = outcome->status.error_message();
  CHECK(IsUtf8(message) && message.size() <= kErrorBytesMax);
  if (outcome->response.size() > kMaxResponseBytes) return;

  // An escaped message may be shortened again.
  const std::optional<Outcome> again = DecodeOutcome(EncodeOutcome(*outcome));
  CHECK(again && again->status.error_code() == code && again->response == outcome->response);
  const std::string repeated = again->status.error_message();
  CHECK(message.starts_with(repeated) && repeated.size() >= std::min<size_t>(message.size(), 4096));
}

}  // namespace

KVORUM_FUZZ(relay, bytes) {
  const http::Reply reply = ReplyOf(bytes);
  FuzzEnvelope(reply.headers);
  FuzzForwarded(reply);
  FuzzOutcome(reply);
  const std::string reason = ReasonOf(reply);
  CHECK(IsUtf8(reason) && reason.size() <= kReasonBytesMax);

  // A client chooses these bytes, and must not be able to add a header with them.
  const std::string text(bytes.substr(0, kMaxCallerBytes / 3));
  CheckRoundTrip({.caller = {.address = text, .token = text, .certificate_name = text}});
}

}  // namespace kvorum::relay::relay_fuzz
