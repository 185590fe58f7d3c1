#include "features/console/site.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/build_info.h"
#include "base/json_string.h"
#include "base/strings.h"
#include "features/console/diagnose_request.h"
#include "features/console/files.h"
#include "features/health/diagnosis.h"
#include "features/health/json_report.h"
#include "net/http/accept_encoding.h"

namespace kvorum::console {
namespace {

using http::Headers;
using http::Reply;
using http::Request;
using http::TextReply;

constexpr std::string_view kPageFile = "index.html";
constexpr std::string_view kConfigPath = "/ui/config";

Reply WrongMethod(const char* allowed) {
  Reply reply = TextReply(405, "Method Not Allowed");
  reply.headers.emplace_back("Allow", allowed);
  return reply;
}

Reply UncachedJson(int status, std::string json) {
  return {.status = status,
          .headers = {{"Content-Type", "application/json"}, {"Cache-Control", "no-store"}},
          .body = std::move(json)};
}

// Returns an error in the form of the JSON gateway's.
Reply JsonError(int http_status, const Status& error) {
  return UncachedJson(http_status, StrCat(R"({"code":)", error.raw_code(), R"(,"message":)",
                                          GoJsonString(ToStd(error.message())), "}"));
}

// IDs are strings, as in the JSON gateway, because JavaScript rounds numbers above 2^53.
Reply ConfigReply(const std::optional<HostMember>& member) {
  std::string json = StrCat(R"({"host":")", member ? "member" : "proxy", R"(","version":)",
                            GoJsonString(kKvorumVersion));
  if (member) {
    StrAppend(&json, R"(,"cluster_id":")", member->cluster.value(), R"(","member_id":")",
              member->id.value(), "\"");
  }
  return UncachedJson(http::kOk, json + "}");
}

Reply DiagnoseReply(std::string_view body, WallTime now) {
  if (body.size() > kMaxBodyBytes) {
    return JsonError(413, absl::ResourceExhaustedError(
                              StrCat("the request is larger than ", kMaxBodyBytes, " bytes")));
  }
  StatusOr<health::ClusterView> view = ParseDiagnoseRequest(body);
  if (!view.ok()) return JsonError(400, view.status());
  view->now = std::chrono::floor<std::chrono::seconds>(now.time_since_epoch()).count();
  return UncachedJson(http::kOk, StatusJson(*view, Diagnose(*view)));
}

// Returns null for an unknown path. The page has only one path, "/ui/".
const EmbeddedFile* FindFile(std::string_view path) {
  if (!path.starts_with(kPathPrefix)) return nullptr;
  path.remove_prefix(kPathPrefix.size());
  if (path == kPageFile) return nullptr;
  const std::span<const EmbeddedFile> files = EmbeddedFiles();
  const auto file = std::ranges::find(files, path.empty() ? kPageFile : path, &EmbeddedFile::name);
  return file == files.end() ? nullptr : &*file;
}

const char* MediaTypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  if (name.ends_with(".json")) return "application/json";
  return "application/octet-stream";
}

Reply FileReply(const Request& request, const EmbeddedFile& file) {
  const bool gzip = http::PrefersGzip(request.HeaderText("Accept-Encoding"));
  const std::string tag = StrCat("\"", file.hash, gzip ? "-gzip" : "", "\"");
  Reply reply = {
      .headers = {{"ETag", tag}, {"Cache-Control", "no-cache"}, {"Vary", "Accept-Encoding"}}};
  if (request.HeaderText("If-None-Match").find(tag) != std::string::npos) {
    reply.status = 304;
    return reply;
  }
  reply.headers.emplace_back("Content-Type", MediaTypeOf(file.name));
  if (gzip) reply.headers.emplace_back("Content-Encoding", "gzip");
  reply.body = gzip ? file.gzip_bytes : file.bytes;
  return reply;
}

// Serves every path but kDiagnosePath.
Reply ResourceReply(const Request& request, const std::optional<HostMember>& member) {
  if (request.path + "/" == kPathPrefix) {
    // The location is relative, because a proxy may serve the site under another path.
    return {.status = 307, .headers = {{"Location", std::string(kPathPrefix.substr(1))}}};
  }
  const EmbeddedFile* const file = FindFile(request.path);
  if (file == nullptr && request.path != kConfigPath) return TextReply(404, "404 page not found");
  if (request.method != "GET" && request.method != "HEAD") return WrongMethod("GET, HEAD");
  return file != nullptr ? FileReply(request, *file) : ConfigReply(member);
}

}  // namespace

Status CheckAvailable() {
  if (!EmbeddedFiles().empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this program was built without the web console, because esbuild or a JavaScript library was "
      "missing; see docs/design/building.md");
}

Headers SecurityHeaders() {
  return {{"Content-Security-Policy",
           "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
           "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
           "require-trusted-types-for 'script'; trusted-types 'none'"},
          {"X-Frame-Options", "DENY"},
          {"X-Content-Type-Options", "nosniff"},
          {"Referrer-Policy", "no-referrer"},
          {"Cross-Origin-Opener-Policy", "same-origin"},
          {"Cross-Origin-Resource-Policy", "same-origin"}};
}

bool NeedsBody(const Request& request) {
  return request.path == kDiagnosePath && request.method == "POST";
}

Reply Site::Handle(const Request& request, std::string_view body) const {
  Reply reply;
  if (request.path == kDiagnosePath) {
    reply = NeedsBody(request) ? DiagnoseReply(body, clock_->WallNow()) : WrongMethod("POST");
  } else {
    reply = ResourceReply(request, member_);
  }
  for (auto& header : SecurityHeaders()) {
    if (http::FindHeader(reply.headers, header.first) != nullptr) continue;
    reply.headers.push_back(std::move(header));
  }
  return reply;
}

}  // namespace kvorum::console
