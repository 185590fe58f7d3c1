#include "api/http/router.h"

#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

#include "base/build_info.h"
#include "base/go/url_escape.h"
#include "base/strings.h"
#include "net/http/percent.h"

namespace kvorum::api {
namespace {

std::string QueryUnescape(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+') {
      out += ' ';
    } else if (text[i] == '%' && i + 2 < text.size() && http::HexDigit(text[i + 1]) >= 0 &&
               http::HexDigit(text[i + 2]) >= 0) {
      out += static_cast<char>(http::HexDigit(text[i + 1]) * 16 + http::HexDigit(text[i + 2]));
      i += 2;
    } else {
      out += text[i];
    }
  }
  return out;
}

// Returns a redirect to `path` on this server, like Go's http.Redirect.
http::Reply Redirect(const http::Request& request, const std::string& path) {
  http::Reply reply;
  reply.status = 307;
  const std::string query = request.query.empty() ? "" : "?" + request.query;
  const std::string target = EscapeUrlPart(path, UrlPart::kPath) + query;
  reply.headers = {{"Location", target}};
  if (request.method == "GET" || request.method == "HEAD") {
    reply.headers.emplace_back("Content-Type", "text/html; charset=utf-8");
    const std::string in_html = absl::StrReplaceAll(
        target, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&#34;"}, {"'", "&#39;"}});
    reply.body = "<a href=\"" + in_html + "\">Temporary Redirect</a>.\n\n";
  }
  return reply;
}

}  // namespace

std::string CleanPath(std::string_view path) {
  std::vector<std::string_view> names;
  for (size_t at = 0; at < path.size();) {
    const size_t end = std::min(path.find('/', at), path.size());
    const std::string_view name = path.substr(at, end - at);
    at = end + 1;
    if (name.empty() || name == ".") continue;
    if (name != "..") {
      names.push_back(name);
    } else if (!names.empty()) {
      names.pop_back();
    }
  }
  std::string clean;
  for (const std::string_view name : names) clean.append("/").append(name);
  if (clean.empty() || path.ends_with('/')) clean += '/';
  return clean;
}

http::Reply MethodNotAllowed() {
  http::Reply reply = http::TextReply(405, "Method Not Allowed");
  reply.headers.emplace_back("Allow", "GET");
  return reply;
}

std::vector<std::string> QueryValues(std::string_view query, std::string_view name) {
  std::vector<std::string> values;
  for (const absl::string_view part : absl::StrSplit(ToAbsl(query), '&', absl::SkipEmpty())) {
    const std::string_view pair(part.data(), part.size());
    const size_t equals = std::min(pair.find('='), pair.size());
    if (QueryUnescape(pair.substr(0, equals)) == name) {
      values.push_back(QueryUnescape(pair.substr(std::min(equals + 1, pair.size()))));
    }
  }
  return values;
}

void HttpRouter::Any(std::string path, Handler handler) {
  handlers_.emplace(std::move(path), std::move(handler));
}

void HttpRouter::Get(std::string path, Handler handler) {
  Any(std::move(path),
      [handler = std::move(handler)](const http::Request& request, Respond respond) {
        if (request.method == "GET") {
          handler(request, std::move(respond));
          return;
        }
        respond(MethodNotAllowed());
      });
}

void HttpRouter::Mount(std::string prefix, ExchangeHandler handler) {
  mounts_.emplace(std::move(prefix), std::move(handler));
}

const HttpRouter::ExchangeHandler* HttpRouter::FindMount(std::string_view path) const {
  for (const auto& [prefix, handler] : mounts_) {
    if (path.starts_with(prefix)) return &handler;
  }
  return nullptr;
}

void HttpRouter::MountSameOrigin(std::string prefix, ExchangeHandler handler) {
  same_origin_mounts_.emplace(std::move(prefix), std::move(handler));
}

const HttpRouter::ExchangeHandler* HttpRouter::FindSameOriginMount(const std::string& path) const {
  for (const auto& [prefix, mount] : same_origin_mounts_) {
    if (path.starts_with(prefix) || path + "/" == prefix) return &mount;
  }
  return nullptr;
}

void HttpRouter::Rename(std::string old_prefix, std::string prefix) {
  renamed_.emplace(std::move(old_prefix), std::move(prefix));
}

std::string HttpRouter::Renamed(const std::string& path) const {
  for (const auto& [old_prefix, prefix] : renamed_) {
    if (path.starts_with(old_prefix)) return prefix + path.substr(old_prefix.size());
  }
  return path;
}

std::string HttpRouter::Canonical(std::string_view path) const {
  const std::string clean = CleanPath(path);
  return mounts_.contains(clean + "/") && !handlers_.contains(clean) ? clean + "/" : clean;
}

void HttpRouter::Handle(std::shared_ptr<http::Exchange> exchange) const {
  const http::Request& request = exchange->request();
  if (const std::string refusal = policy_ ? policy_->RefusalOf(request) : ""; !refusal.empty()) {
    exchange->Respond(http::TextReply(421, refusal));
    return;
  }
  if (const ExchangeHandler* const same_origin = FindSameOriginMount(request.path)) {
    (*same_origin)(std::move(exchange));
    return;
  }
  if (policy_) {
    if (std::optional<http::Reply> refusal = policy_->RefusalOfPage(request)) {
      exchange->Respond(*std::move(refusal));
      return;
    }
    exchange->AddHeaders(policy_->CorsHeaders(request));
    if (request.method == "OPTIONS") {
      exchange->Respond(http::Reply());
      return;
    }
  }
  const std::string path = Renamed(request.path);
  if (const std::string canonical = Canonical(path); canonical != path) {
    exchange->Respond(Redirect(request, canonical));
    return;
  }
  if (const ExchangeHandler* mounted = FindMount(path)) {
    (*mounted)(std::move(exchange));
    return;
  }
  const auto handler = handlers_.find(path);
  if (handler == handlers_.end()) {
    exchange->Respond(http::TextReply(404, "404 page not found"));
    return;
  }
  exchange->AddHeaders({{"X-Kvorum-Version", kKvorumVersion}, {"X-Kvorum-Commit", kKvorumCommit}});
  handler->second(request, [exchange](http::Reply reply) { exchange->Respond(std::move(reply)); });
}

}  // namespace kvorum::api
