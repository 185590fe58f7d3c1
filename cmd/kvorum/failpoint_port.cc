#include "cmd/kvorum/failpoint_port.h"

#include <cstdlib>
#include <utility>

#include "base/failpoint/failpoint_registry.h"
#include "base/strings.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBodyBytes = 64 << 10;

constexpr int kBadRequest = 400;
constexpr int kMethodNotAllowed = 405;
constexpr int kInternalError = 500;

http::Reply Refuse(int status, std::string_view what, const Status& error) {
  return http::TextReply(status, StrCat(what, ToStd(error.message())));
}

http::Reply PlainReply(std::string body) {
  return {.headers = {{"Content-Type", "text/plain; charset=utf-8"}}, .body = std::move(body)};
}

std::string ListAll() {
  std::string lines;
  for (const std::string& name : failpoint::Names()) {
    const auto terms = failpoint::Find(name);
    StrAppend(&lines, name, "=", terms.ok() ? (*terms)->text() : "", "\n");
  }
  return lines;
}

http::Reply Get(std::string_view name) {
  constexpr std::string_view kCount = "/count";
  if (name.empty()) return PlainReply(ListAll());
  const bool counts = name.ends_with(kCount);
  if (counts) name.remove_suffix(kCount.size());
  const auto terms = failpoint::Find(name);
  if (!terms.ok()) {
    const bool off = absl::IsFailedPrecondition(terms.status());
    return Refuse(counts && off ? kInternalError : http::kNotFound,
                  "failed to GET: ", terms.status());
  }
  return PlainReply(counts ? StrCat((*terms)->count()) : StrCat((*terms)->text(), "\n"));
}

http::Reply Put(std::string_view name, std::string_view body) {
  const Status set =
      name == "failpoints" ? failpoint::EnableAll(body) : failpoint::Enable(name, body);
  if (set.ok()) return {.status = http::kNoContent};
  return Refuse(kBadRequest, "fail to set failpoint: ", set);
}

http::Reply Route(const http::Request& request, std::string_view body) {
  std::string_view name = request.path;
  if (!name.starts_with('/')) return http::TextReply(kBadRequest, "malformed request URI");
  name.remove_prefix(1);
  if (request.method == "GET") return Get(name);
  if (request.method == "PUT") return Put(name, body);
  if (request.method == "DELETE") {
    const Status off = failpoint::Disable(name);
    if (off.ok()) return {.status = http::kNoContent};
    return Refuse(kBadRequest, "failed to delete failpoint ", off);
  }
  http::Reply reply = http::TextReply(kMethodNotAllowed, "Method not allowed");
  reply.headers.emplace_back("Allow", "DELETE, GET, PUT");
  return reply;
}

}  // namespace

StatusOr<std::unique_ptr<FailpointPort>> FailpointPort::Open(const std::string& address) {
  ASSIGN_OR_RETURN(const std::unique_ptr<http::Port> port, http::Port::Bind({"http://" + address}));
  return std::unique_ptr<FailpointPort>(new FailpointPort(port.get()));
}

FailpointPort::FailpointPort(http::Port* port)
    : address_(port->addresses()[0]),
      server_([this](const std::shared_ptr<http::Exchange>& exchange) { Handle(exchange); }),
      acceptor_(thread_.shared_loop(), &server_, {}) {
  thread_.loop().PostAndWait([this, port] { acceptor_.Start(port->Take()); });
}

FailpointPort::~FailpointPort() {
  thread_.loop().PostAndWait([this] {
    acceptor_.Stop();
    server_.CloseAll();
  });
  thread_.Stop();
}

void FailpointPort::Handle(const std::shared_ptr<http::Exchange>& exchange) {
  bodies_.Read(exchange, kMaxBodyBytes, [exchange](const StatusOr<std::string>& body) {
    std::shared_ptr<const void> responded = failpoint::HoldUpPanics();
    http::Reply reply = body.ok() ? Route(exchange->request(), *body)
                                  : Refuse(kBadRequest, "failed to read the body: ", body.status());
    reply.charge = std::move(responded);
    exchange->Respond(std::move(reply));
  });
}

StatusOr<std::unique_ptr<FailpointPort>> StartFailpoints() {
  if (const char* const list = std::getenv("GOFAIL_FAILPOINTS")) {
    RETURN_IF_ERROR(failpoint::EnableAll(list), "GOFAIL_FAILPOINTS");
  }
  const char* const address = std::getenv("GOFAIL_HTTP");
  if (address == nullptr || *address == '\0') return nullptr;
  return FailpointPort::Open(address);
}

}  // namespace kvorum
