#include "features/relay/protocol.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>

#include <algorithm>
#include <utility>

#include "base/serialize.h"
#include "base/strings.h"
#include "base/utf8.h"
#include "server/peer/identity.h"

namespace kvorum::relay {
namespace {

using http::FindHeader;
using http::Headers;

constexpr char kClusterHeader[] = "X-Etcd-Cluster-ID";
constexpr char kFromHeader[] = "X-Kvorum-From";
constexpr char kToHeader[] = "X-Kvorum-To";
constexpr char kTicketHeader[] = "X-Kvorum-Ticket";
constexpr char kAddressHeader[] = "X-Kvorum-Address";
constexpr char kTokenHeader[] = "X-Kvorum-Token";
constexpr char kCertificateHeader[] = "X-Kvorum-Certificate";
constexpr char kCertificateUserHeader[] = "X-Kvorum-Certificate-User";
constexpr char kTimeoutHeader[] = "X-Kvorum-Timeout-Ms";
constexpr char kCodeHeader[] = "X-Kvorum-Code";
constexpr char kRefusalHeader[] = "X-Kvorum-Refusal";

constexpr size_t kMaxReasonBytes = 200;
constexpr size_t kMaxErrorBytes = 4 << 10;

// Header values are Base64, because a client chooses their bytes.
void AddBytes(Headers* headers, const char* name, const std::string& bytes) {
  headers->emplace_back(name, absl::Base64Escape(bytes));
}

std::optional<std::string> FindBytes(const Headers& headers, const char* name) {
  const std::string* const text = FindHeader(headers, name);
  std::string bytes;
  if (text == nullptr || !absl::Base64Unescape(*text, &bytes)) return std::nullopt;
  return bytes;
}

std::optional<uint32_t> FindNumber(const Headers& headers, const char* name) {
  const std::string* const text = FindHeader(headers, name);
  uint32_t number = 0;
  if (text == nullptr || !absl::SimpleAtoi(*text, &number)) return std::nullopt;
  return number;
}

std::optional<uint64_t> FindId(const Headers& headers, const char* name) {
  const std::string* const text = FindHeader(headers, name);
  return text == nullptr ? std::nullopt : server::peer::ParseHexId(*text);
}

std::string ShortText(std::string text, size_t max_bytes) {
  if (text.size() > max_bytes) text.resize(max_bytes);
  return IsUtf8(text) ? text : absl::CHexEscape(text);
}

}  // namespace

grpc::Status RelayError(grpc::StatusCode code, std::string_view text) {
  return {code, StrCat("kvorum: relay: ", text)};
}

Headers EncodeEnvelope(const Envelope& envelope) {
  Headers headers = {{kClusterHeader, HexId(envelope.cluster)},
                     {kFromHeader, HexId(envelope.from)},
                     {kToHeader, HexId(envelope.to)}};
  AddBytes(&headers, kTicketHeader, envelope.ticket);
  return headers;
}

std::optional<Envelope> DecodeEnvelope(const http::Request& request) {
  const std::optional<uint64_t> cluster = FindId(request.headers, kClusterHeader);
  const std::optional<uint64_t> from = FindId(request.headers, kFromHeader);
  const std::optional<uint64_t> to = FindId(request.headers, kToHeader);
  std::optional<std::string> ticket = FindBytes(request.headers, kTicketHeader);
  if (!cluster || !from || !to || !ticket || ticket->size() != kTicketBytes) return std::nullopt;
  return Envelope{ClusterId(*cluster), MemberId(*from), MemberId(*to), *std::move(ticket)};
}

http::Reply EncodeForwarded(const Forwarded& forwarded) {
  const Caller& caller = forwarded.caller;
  http::Reply reply = {.body = SerializeBounded(forwarded.request)};
  reply.headers = {{"Content-Type", "application/protobuf"},
                   {kTimeoutHeader, StrCat(forwarded.timeout / std::chrono::milliseconds(1))}};
  AddBytes(&reply.headers, kAddressHeader, caller.address);
  AddBytes(&reply.headers, kCertificateHeader, caller.certificate_name);
  if (caller.token) AddBytes(&reply.headers, kTokenHeader, *caller.token);
  if (caller.is_certificate_user) reply.headers.emplace_back(kCertificateUserHeader, "true");
  return reply;
}

std::optional<Forwarded> DecodeForwarded(const http::Reply& reply) {
  const std::optional<uint32_t> timeout_ms = FindNumber(reply.headers, kTimeoutHeader);
  Forwarded forwarded;
  if (reply.status != http::kOk || !timeout_ms || !ParseMessage(reply.body, &forwarded.request)) {
    return std::nullopt;
  }
  forwarded.timeout = std::min<Duration>(std::chrono::milliseconds(*timeout_ms), kMaxTimeout);
  Caller& caller = forwarded.caller;
  caller.address = FindBytes(reply.headers, kAddressHeader).value_or("");
  caller.token = FindBytes(reply.headers, kTokenHeader);
  caller.certificate_name = FindBytes(reply.headers, kCertificateHeader).value_or("");
  caller.is_certificate_user = FindHeader(reply.headers, kCertificateUserHeader) != nullptr;
  return forwarded;
}

http::Reply EncodeOutcome(Outcome outcome) {
  if (outcome.response.size() > kMaxResponseBytes) {
    outcome.status = RelayError(
        grpc::StatusCode::RESOURCE_EXHAUSTED,
        StrCat("the response is larger than ", kMaxResponseBytes, " bytes; use a lower limit"));
  }
  return {
      .headers = {{"Content-Type", "application/octet-stream"},
                  {kCodeHeader, StrCat(static_cast<int>(outcome.status.error_code()))}},
      .body = outcome.status.ok() ? std::move(outcome.response) : outcome.status.error_message()};
}

std::optional<Outcome> DecodeOutcome(http::Reply reply) {
  const std::optional<uint32_t> code = FindNumber(reply.headers, kCodeHeader);
  if (reply.status != http::kOk || !code || *code > grpc::StatusCode::UNAUTHENTICATED) {
    return std::nullopt;
  }
  if (*code == grpc::StatusCode::OK) return Outcome{.response = std::move(reply.body)};
  return Outcome{.status = {static_cast<grpc::StatusCode>(*code),
                            ShortText(std::move(reply.body), kMaxErrorBytes)}};
}

http::Reply Refusal(int http_status, std::string_view reason) {
  http::Reply reply = http::TextReply(http_status, reason);
  reply.headers.emplace_back(kRefusalHeader, reason);
  return reply;
}

std::string ReasonOf(const http::Reply& reply) {
  const std::string* const reason = FindHeader(reply.headers, kRefusalHeader);
  return reason != nullptr ? ShortText(*reason, kMaxReasonBytes)
                           : StrCat("unexpected response with HTTP status ", reply.status);
}

bool NamesCluster(const http::Reply& reply, ClusterId cluster) {
  return FindId(reply.headers, kClusterHeader) == cluster.value();
}

}  // namespace kvorum::relay
