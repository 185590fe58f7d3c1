#include "cmd/kvorumctl/console/router.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "cmd/kvorumctl/console/loopback.h"
#include "cmd/kvorumctl/console/routes.h"
#include "cmd/kvorumctl/console/translation.h"

namespace kvorum::ctl::console {
namespace {

constexpr char kSessionPath[] = "/ui/session";
constexpr size_t kMaxSessionBodyBytes = 1 << 10;
constexpr int kFound = 302;

Status TooManyRequests() {
  return absl::ResourceExhaustedError("kvorumctl has too many requests in progress");
}

// The gateway reports a wrong method in this way.
Status MethodNotAllowed() { return absl::UnimplementedError("Method Not Allowed"); }

// Returns the token in the body of POST /ui/session, or "" if the body is malformed.
std::string TokenInBody(const std::string& json) {
  const auto body = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  const auto token = body.find("token");
  return token != body.end() && token->is_string() ? token->get<std::string>() : "";
}

}  // namespace

Router::Router(Options options, Endpoints& endpoints, RpcRelay& rpcs, HttpRelay& gets)
    : options_(std::move(options)), endpoints_(endpoints), rpcs_(rpcs), gets_(gets) {
  workers_.Start(RequestTable::kMaxRequests);
}

void Router::Handle(const ExchangePtr& exchange) {
  if (const Status status = Dispatch(exchange); !status.ok()) exchange->Respond(ErrorReply(status));
}

Status Router::Dispatch(const ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  RETURN_IF_ERROR(CheckHostAndOrigin(request));
  if (request.path == "/") {
    http::Reply redirect = JsonReply(kFound, "");
    redirect.headers.emplace_back("Location", kvorum::console::kPathPrefix);
    exchange->Respond(std::move(redirect));
    return absl::OkStatus();
  }
  if (request.path == kSessionPath) return ServeSession(exchange);
  const bool in_site = (request.path + "/").starts_with(kvorum::console::kPathPrefix);
  return in_site ? ServeSite(exchange) : ServeApi(exchange);
}

Status Router::ServeSite(const ExchangePtr& exchange) {
  if (!kvorum::console::NeedsBody(exchange->request())) {
    exchange->Respond(site_.Handle(exchange->request()));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckFetchSite(exchange->request()));
  ASSIGN_OR_RETURN(const EntryPtr entry, Admit(exchange, "site", /*session=*/""));
  RunWithBody(exchange, kvorum::console::kMaxBodyBytes,
              [this, exchange, entry](const std::string& body) {
                exchange->Respond(site_.Handle(exchange->request(), body));
              });
  return absl::OkStatus();
}

Status Router::ServeSession(const ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  RETURN_IF_ERROR(CheckFetchSite(request));
  if (request.method == "POST") {
    bodies_.Read(exchange, kMaxSessionBodyBytes, [this, exchange](StatusOr<std::string> body) {
      exchange->Respond(OpenSession(std::move(body).value_or("")));
    });
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string secret, SessionOf(request));
  if (request.method == "GET") {
    exchange->Respond(SessionReply(secret));
  } else if (request.method == "DELETE") {
    sessions_.End(secret);
    requests_.CancelSession(secret);
    exchange->Respond(JsonReply(http::kOk, "{}"));
  } else {
    return MethodNotAllowed();
  }
  return absl::OkStatus();
}

Status Router::ServeApi(const ExchangePtr& exchange) {
  const http::Request& request = exchange->request();
  RETURN_IF_ERROR(CheckFetchSite(request));
  const RpcRoute* const route = FindRpcRoute(request.path);
  if (route == nullptr && PlainRouteContentType(request.path) == nullptr) {
    return absl::NotFoundError("Not Found");
  }
  ASSIGN_OR_RETURN(const std::string session, SessionOf(request));
  if (request.method != (route != nullptr ? "POST" : "GET")) return MethodNotAllowed();
  const std::string url = request.HeaderText("x-console-endpoint");
  if (url.empty()) return absl::InvalidArgumentError("the header X-Console-Endpoint is missing");
  ASSIGN_OR_RETURN(const std::shared_ptr<Connection> connection, endpoints_.Find(url));
  return route != nullptr ? ServeRpc(exchange, *route, connection, session)
                          : ServeGet(exchange, connection->endpoint(), session);
}

Status Router::ServeRpc(const ExchangePtr& exchange, const RpcRoute& route,
                        const std::shared_ptr<Connection>& connection, const std::string& session) {
  ASSIGN_OR_RETURN(const CallHeaders headers, ReadCallHeaders(exchange->request()));
  const bool is_watch = route.kind == RpcRoute::Kind::kWatch;
  const char* const speed = route.is_slow() ? "slow " : "fast ";
  ASSIGN_OR_RETURN(const EntryPtr entry,
                   Admit(exchange, is_watch ? "watches" : speed + connection->endpoint(), session));
  RunWithBody(exchange, options_.max_json_bytes,
              [this, exchange, &route, connection, headers, entry, is_watch](std::string json) {
                const RpcCall call = {.route = route,
                                      .headers = headers,
                                      .json = std::move(json),
                                      .connection = *connection,
                                      .cancellation = entry->cancellation};
                if (is_watch) return rpcs_.Watch(call, *exchange);
                http::Reply reply = rpcs_.Call(call);
                reply.charge = entry;  // The request counts until its response is sent.
                exchange->Respond(std::move(reply));
              });
  return absl::OkStatus();
}

Status Router::ServeGet(const ExchangePtr& exchange, const std::string& url,
                        const std::string& session) {
  ASSIGN_OR_RETURN(const EntryPtr entry, Admit(exchange, "fast " + url, session));
  gets_.Get(url, exchange->request(), &entry->cancellation, [exchange, entry](http::Reply reply) {
    reply.charge = entry;
    exchange->Respond(std::move(reply));
  });
  return absl::OkStatus();
}

StatusOr<std::string> Router::SessionOf(const http::Request& request) {
  std::string secret = request.HeaderText("x-console-session");
  if (sessions_.Use(secret)) return secret;
  return absl::PermissionDeniedError("the console session is not valid");
}

http::Reply Router::OpenSession(const std::string& json) {
  const std::optional<std::string> secret = sessions_.Open(TokenInBody(json));
  if (!secret) {
    return ErrorReply(absl::PermissionDeniedError("the link is not valid, or has been used"));
  }
  options_.on_new_token(sessions_.token());
  return SessionReply(*secret);
}

http::Reply Router::SessionReply(const std::string& secret) const {
  nlohmann::json session = {
      {"session", secret}, {"user", options_.user}, {"endpoints", endpoints_.given()}};
  // A page that is loaded while the user's endpoints are down needs the other members' URLs.
  for (const std::string& url : endpoints_.Verified()) {
    const std::optional<ClusterCheck> check = endpoints_.CheckFor(url);
    if (!check) continue;
    session["discovered"]["endpoints"].push_back(url);
    session["discovered"]["cluster"] = std::to_string(check->cluster.value());
  }
  return JsonReply(http::kOk, session.dump(-1, ' ', /*ensure_ascii=*/true,
                                           nlohmann::json::error_handler_t::replace));
}

StatusOr<Router::EntryPtr> Router::Admit(const ExchangePtr& exchange, const std::string& lane,
                                         const std::string& session) {
  EntryPtr entry = requests_.Admit(lane, session);
  if (entry == nullptr) return TooManyRequests();
  exchange->OnGone([weak = std::weak_ptr(entry)] {
    if (const EntryPtr gone = weak.lock()) gone->cancellation.Cancel();
  });
  return entry;
}

void Router::RunWithBody(const ExchangePtr& exchange, size_t limit_bytes,
                         std::function<void(std::string)> work) {
  bodies_.Read(
      exchange, limit_bytes, [this, exchange, work = std::move(work)](StatusOr<std::string> body) {
        if (!body.ok()) {
          return exchange->Respond(ErrorReply(absl::InvalidArgumentError(body.status().message())));
        }
        auto task = [work, body = *std::move(body)]() mutable { work(std::move(body)); };
        if (!workers_.Run(std::move(task))) {
          exchange->Respond(ErrorReply(TooManyRequests()));
        }
      });
}

}  // namespace kvorum::ctl::console
