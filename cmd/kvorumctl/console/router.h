#pragma once
// Router applies the proxy's access rules to each HTTP request, and passes it to the console's
// site, the sessions or a relay. Blocking work runs on a thread per request.
//
// Threads: the event loop's thread only, unless noted otherwise.

#include <functional>
#include <memory>
#include <string>

#include "base/threads/worker_pool.h"
#include "cmd/kvorumctl/console/endpoints.h"
#include "cmd/kvorumctl/console/http_relay.h"
#include "cmd/kvorumctl/console/request_table.h"
#include "cmd/kvorumctl/console/rpc_relay.h"
#include "cmd/kvorumctl/console/sessions.h"
#include "features/console/site.h"
#include "net/http/body_reader.h"
#include "net/http/exchange.h"

namespace kvorum::ctl::console {

class Router {
 public:
  struct Options {
    std::string user;  // The user as whom the proxy acts, or "".
    size_t max_json_bytes = 0;
    // Receives the next one-time token whenever one has been used.
    std::function<void(const std::string&)> on_new_token;
  };

  // The references must outlive this object.
  Router(Options options, Endpoints& endpoints, RpcRelay& rpcs, HttpRelay& gets);

  const std::string& token() const { return sessions_.token(); }

  void Handle(const std::shared_ptr<http::Exchange>& exchange);

  void CancelAll() { requests_.CancelAll(); }
  // Waits for the cancelled requests, and rejects new work. They need the event loop to finish, so
  // call this on another thread.
  void JoinWorkers() { workers_.Stop(); }

 private:
  using ExchangePtr = std::shared_ptr<http::Exchange>;
  using EntryPtr = std::shared_ptr<RequestTable::Entry>;

  // These finish the exchange, now or later, unless they return an error.
  Status Dispatch(const ExchangePtr& exchange);
  Status ServeSite(const ExchangePtr& exchange);
  Status ServeSession(const ExchangePtr& exchange);
  Status ServeApi(const ExchangePtr& exchange);
  Status ServeRpc(const ExchangePtr& exchange, const RpcRoute& route,
                  const std::shared_ptr<Connection>& connection, const std::string& session);
  Status ServeGet(const ExchangePtr& exchange, const std::string& url, const std::string& session);

  // Returns the secret of the request's session, or PermissionDenied.
  StatusOr<std::string> SessionOf(const http::Request& request);
  http::Reply OpenSession(const std::string& json);
  http::Reply SessionReply(const std::string& secret) const;
  // Admits the request, and arranges its cancellation when the browser disconnects.
  StatusOr<EntryPtr> Admit(const ExchangePtr& exchange, const std::string& lane,
                           const std::string& session);
  // Reads the request's body and passes it to `work` on a worker thread, or responds with an error.
  void RunWithBody(const ExchangePtr& exchange, size_t limit_bytes,
                   std::function<void(std::string)> work);

  const Options options_;
  Endpoints& endpoints_;
  RpcRelay& rpcs_;
  HttpRelay& gets_;
  const kvorum::console::Site site_;
  Sessions sessions_;
  RequestTable requests_;
  http::BodyReader bodies_;
  WorkerPool workers_;
};

}  // namespace kvorum::ctl::console
