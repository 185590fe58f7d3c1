#include "api/http/gateway/websocket.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/router.h"
#include "net/protojson/json_values.h"

namespace kvorum::api {
namespace {

constexpr char kVersion[] = "13";
constexpr size_t kKeyBytes = 16;
constexpr char kSubprotocols[] = "sec-websocket-protocol";

// Returns true if any header called `name` lists `token`, ignoring case.
bool Lists(const http::Request& request, absl::string_view name, absl::string_view token) {
  for (const auto& [key, value] : request.headers) {
    if (!absl::EqualsIgnoreCase(key, name)) continue;
    for (const absl::string_view item : absl::StrSplit(value, ',')) {
      if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(item), token)) return true;
    }
  }
  return false;
}

bool HasKey(const http::Request& request) {
  const std::string* const key = request.Header("sec-websocket-key");
  size_t bad = 0;
  const auto decoded = key == nullptr
                           ? std::nullopt
                           : protojson::DecodeBase64(*key, /*url=*/false, /*padded=*/true, &bad);
  return decoded && decoded->size() == kKeyBytes;
}

http::Reply Refusal(int status, std::string_view text) {
  http::Reply reply = http::TextReply(status, text);
  reply.headers.emplace_back("Sec-Websocket-Version", kVersion);
  return reply;
}

std::optional<http::Reply> RefusalOf(const http::Request& handshake) {
  if (handshake.method != "GET") return Refusal(405, "Method Not Allowed");
  if (Lists(handshake, "sec-websocket-version", kVersion) && HasKey(handshake)) return std::nullopt;
  return Refusal(400, "Bad Request");
}

std::optional<std::string> CookieToken(const http::Request& request) {
  const std::string* const cookies = request.Header("cookie");
  if (cookies == nullptr) return std::nullopt;
  for (absl::string_view cookie : absl::StrSplit(*cookies, ';')) {
    cookie = absl::StripAsciiWhitespace(cookie);
    if (absl::ConsumePrefix(&cookie, "token=")) return std::string(cookie);
  }
  return std::nullopt;
}

// The space after the comma is optional, because browsers differ.
std::optional<std::string> SubprotocolToken(const http::Request& request) {
  static constexpr std::string_view kBearer = "Bearer,";
  const std::string* const protocols = request.Header(kSubprotocols);
  const size_t at = protocols == nullptr ? std::string::npos : protocols->find(kBearer);
  if (at == std::string::npos) return std::nullopt;
  return std::string(absl::StripAsciiWhitespace(protocols->substr(at + kBearer.size())));
}

}  // namespace

bool WantsWebSocket(const http::Request& request) {
  return Lists(request, "connection", "upgrade") && Lists(request, "upgrade", "websocket");
}

http::Request RequestOfWebSocket(const http::Request& handshake) {
  http::Request request = {.method = "POST",
                           .path = handshake.path,
                           .query = handshake.query,
                           .headers = {},
                           .secure = handshake.secure,
                           .remote_host = handshake.remote_host,
                           .client_name = handshake.client_name,
                           .remote_address = handshake.remote_address};
  std::optional<std::string> token = CookieToken(handshake);
  if (!token) token = SubprotocolToken(handshake);
  // The header comes last, because a browser may fill it with the credentials for a reverse proxy.
  if (token) {
    request.headers.emplace_back("Authorization", "Bearer " + *token);
  } else if (const std::string* const authorization = handshake.Header("authorization")) {
    request.headers.emplace_back("Authorization", *authorization);
  }
  return request;
}

std::shared_ptr<http::Exchange> OpenWebSocket(const std::shared_ptr<http::Exchange>& exchange) {
  const http::Request& handshake = exchange->request();
  std::optional<http::Reply> refusal = RefusalOf(handshake);
  if (!refusal) {
    http::Headers headers;
    const std::string* const protocols = handshake.Header(kSubprotocols);
    if (protocols != nullptr && protocols->starts_with("Bearer")) {
      headers.emplace_back("Sec-WebSocket-Protocol", "Bearer");
    }
    auto opened = exchange->OpenWebSocket(RequestOfWebSocket(handshake), headers);
    if (opened != nullptr) return opened;
    refusal = Refusal(400, "Bad Request");
  }
  exchange->Respond(*std::move(refusal));
  return nullptr;
}

}  // namespace kvorum::api
