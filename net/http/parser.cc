#include "net/http/parser.h"

#include <algorithm>

namespace kvorum::http {

namespace beast = boost::beast;
using beast::http::error;

namespace {

// `status` is the status code and reason phrase, such as "400 Bad Request".
std::string Refusal(std::string_view status, std::string_view text) {
  std::string reply = "HTTP/1.1 ";
  reply.append(status);
  reply += "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n";
  return reply.append(text);
}
std::string Refusal(std::string_view status) { return Refusal(status, status); }

bool IsHostCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("!$%&'()*+,-.:;=[]_~").find(c) != std::string_view::npos;
}

std::vector<std::string_view> ValuesOf(const RequestParser& parser, beast::string_view name) {
  std::vector<std::string_view> values;
  for (const auto& [key, value] : parser.headers()) {
    if (beast::iequals(key, name)) values.push_back(value);
  }
  return values;
}

// HTTP/1.1 requires a Host header, and no version allows two. Transfer codings other than chunked
// are rejected, because Beast could not find the end of such a body.
std::string RefusalOfFields(const RequestParser& parser) {
  const bool http_11 = parser.get().version() > 10;
  const std::vector<std::string_view> codings = ValuesOf(parser, "Transfer-Encoding");
  if (http_11 && !codings.empty() && !beast::iequals(codings[0], "chunked")) {
    return Refusal("501 Not Implemented", "Unsupported transfer encoding");
  }
  const std::vector<std::string_view> hosts = ValuesOf(parser, "Host");
  if (hosts.empty()) {
    const bool needed = http_11 && parser.get().method() != beast::http::verb::connect;
    return needed ? Refusal("400 Bad Request: missing required Host header") : "";
  }
  if (hosts.size() > 1) return BadRequest();
  const bool good = std::all_of(hosts[0].begin(), hosts[0].end(), IsHostCharacter);
  return good ? "" : Refusal("400 Bad Request: malformed Host header");
}

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Returns true if the request line ends in a well-formed version, such as "HTTP/2.0".
bool NamesVersion(std::string_view request) {
  static constexpr std::string_view kName = "HTTP/";
  const std::string_view line = request.substr(0, request.find("\r\n"));
  const std::string_view version = line.substr(line.rfind(' ') + 1);
  return version.starts_with(kName) && version.size() == kName.size() + 3 && IsDigit(version[5]) &&
         version[6] == '.' && IsDigit(version[7]);
}

}  // namespace

std::string RefusalOf(beast::error_code why, const RequestParser& parser, std::string_view unread) {
  if (!why) return RefusalOfFields(parser);
  if (why == error::header_limit || why == error::buffer_overflow) {
    return Refusal("431 Request Header Fields Too Large");
  }
  if (why == error::bad_version && NamesVersion(unread)) {
    return Refusal("505 HTTP Version Not Supported: unsupported protocol version");
  }
  const bool is_of_parser = why.category() == make_error_code(error::bad_method).category();
  return is_of_parser && why != error::end_of_stream ? BadRequest() : "";
}

std::string BadRequest() { return Refusal("400 Bad Request"); }

}  // namespace kvorum::http
