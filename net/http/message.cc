#include "net/http/message.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <absl/time/time.h>

#include "base/strings.h"

namespace kvorum::http {

const std::string* FindHeader(const Headers& headers, std::string_view name) {
  for (const auto& [key, value] : headers) {
    if (absl::EqualsIgnoreCase(key, ToAbsl(name))) return &value;
  }
  return nullptr;
}

std::string Request::HeaderText(std::string_view name) const {
  const std::string* const value = Header(name);
  return value == nullptr ? "" : *value;
}

Reply TextReply(int status, std::string_view text) {
  return {.status = status,
          .headers = {{"Content-Type", "text/plain; charset=utf-8"},
                      {"X-Content-Type-Options", "nosniff"}},
          .body = StrCat(text, "\n")};
}

Reply AndClose(Reply reply) {
  reply.headers.emplace_back("Connection", "close");
  return reply;
}

std::string RequestHead(std::string_view method, std::string_view target, std::string_view host,
                        const Headers& headers, const BodyFraming& framing) {
  std::string head = StrCat(method, " ", target, " HTTP/1.1\r\nHost: ", host, "\r\n");
  for (const auto& [name, value] : headers) StrAppend(&head, name, ": ", OneLine(value), "\r\n");
  if (framing.chunked) {
    head += "Transfer-Encoding: chunked\r\n";
  } else if (framing.bytes > 0 || method == "POST") {
    StrAppend(&head, "Content-Length: ", framing.bytes, "\r\n");
  }
  return head + "\r\n";
}

std::string Chunk(std::string_view bytes) {
  return StrCat(absl::Hex(bytes.size()), "\r\n", bytes, "\r\n");
}

bool ExpectsContinue(const Request& request) {
  const std::string* const expected = request.Header("expect");
  return expected != nullptr && absl::EqualsIgnoreCase(*expected, "100-continue");
}

std::string OneLine(std::string value) {
  for (char& c : value) {
    if (absl::ascii_iscntrl(static_cast<unsigned char>(c))) c = ' ';
  }
  return value;
}

std::string DateNow() {
  return absl::FormatTime("%a, %d %b %E4Y %H:%M:%S GMT", absl::Now(), absl::UTCTimeZone());
}

}  // namespace kvorum::http
