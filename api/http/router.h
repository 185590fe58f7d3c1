#pragma once
// HttpRouter dispatches HTTP requests to handlers by method and path, independently of the socket.
// On the client port it also applies the access policy (access_policy.h).
//
// Responses of the handlers of Get and Any identify this build in the headers X-Kvorum-Version and
// X-Kvorum-Commit. Mounted handlers, such as the JSON gateway, send only etcd's headers.
//
// Unknown paths and wrong methods get Go's error texts. Follows etcd server/embed/serve.go and
// server/etcdserver/api/etcdhttp.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/http/access_policy.h"
#include "net/http/exchange.h"

namespace kvorum::api {

// Returns the 405 response of a path that allows only GET.
http::Reply MethodNotAllowed();

// Returns the percent-decoded values of `name` in a query string, in order.
std::vector<std::string> QueryValues(std::string_view query, std::string_view name);

// Resolves "." and ".." and collapses slashes like Go's path.Clean, but keeps a trailing slash.
std::string CleanPath(std::string_view path);

class HttpRouter {
 public:
  using Respond = std::function<void(http::Reply)>;
  // A handler calls its Respond once, immediately or later, on the connection's event loop.
  using Handler = std::function<void(const http::Request&, Respond)>;
  // A handler that responds through the exchange, immediately or later.
  using ExchangeHandler = std::function<void(std::shared_ptr<http::Exchange>)>;

  // Without a policy, all requests are allowed and responses have no CORS headers.
  explicit HttpRouter(std::optional<AccessPolicy> policy = std::nullopt)
      : policy_(std::move(policy)) {}

  // Registers a GET-only handler. All registration must precede the first Handle.
  void Get(std::string path, Handler handler);
  // Registers a handler for all methods.
  void Any(std::string path, Handler handler);
  // Registers a handler for all methods and all paths under `prefix`, which must end in '/'.
  void Mount(std::string prefix, ExchangeHandler handler);
  // Like Mount, for pages that other sites may not read. The responses have no CORS headers, and
  // the handler also receives OPTIONS, uncleaned paths, and `prefix` without its final slash.
  // Requests of every origin reach the handler, so it must not change any state.
  void MountSameOrigin(std::string prefix, ExchangeHandler handler);
  // Makes `old_prefix` an alias of `prefix`. Handlers see the path as it was sent.
  void Rename(std::string old_prefix, std::string prefix);
  // Thread-safe once set up.
  void Handle(std::shared_ptr<http::Exchange> exchange) const;

 private:
  const ExchangeHandler* FindMount(std::string_view path) const;
  const ExchangeHandler* FindSameOriginMount(const std::string& path) const;
  std::string Renamed(const std::string& path) const;
  // Returns the path to redirect to, or `path` itself. Like Go, the router redirects to the cleaned
  // path, and adds the missing trailing slash to a mounted prefix.
  std::string Canonical(std::string_view path) const;

  const std::optional<AccessPolicy> policy_;
  std::map<std::string, ExchangeHandler, std::less<>> mounts_;
  std::map<std::string, ExchangeHandler> same_origin_mounts_;
  std::map<std::string, std::string> renamed_;
  std::map<std::string, Handler, std::less<>> handlers_;
};

}  // namespace kvorum::api
