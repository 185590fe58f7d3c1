#pragma once
// Registry is where features attach to the client port. FrontEndOptions::extend receives it once,
// before the first RPC. The front end owns what is added, and destroys it after the last request.

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/listener/endpoints.h"
#include "api/rpc/rpc_observer.h"
#include "api/rpc/service.h"
#include "api/rpc/write_check.h"

namespace kvorum::api {

class HttpRouter;
class LocalCaller;

// HTTP routes on the client port.
class HttpRoutes {
 public:
  virtual ~HttpRoutes() = default;
  // Called once for each event loop, whose requests `router` handles.
  virtual void Mount(HttpRouter* router, EventLoop* loop) = 0;
  // Called when the port serves. `addresses` holds the bound address of each endpoint.
  virtual void OnServing(const std::vector<Endpoint>& endpoints,
                         const std::vector<std::string>& addresses) = 0;
};

class Registry {
 public:
  // The arguments must outlive this object.
  Registry(const ServiceContext& context, std::deque<ServiceLoop>& loops)
      : context(context), loops(loops) {}

  // Serves the service over gRPC, and its methods with a google.api.http option as JSON too.
  void Add(std::unique_ptr<Service> service) { services_.push_back(std::move(service)); }
  void Add(std::unique_ptr<HttpRoutes> routes) { http_routes_.push_back(std::move(routes)); }
  void Add(std::unique_ptr<RpcObserver> observer) {
    context.interceptors->Add(std::move(observer));
  }
  void Add(std::unique_ptr<WriteCheck> check) { context.interceptors->Add(std::move(check)); }

  const std::vector<std::unique_ptr<Service>>& services() const { return services_; }
  const std::vector<std::unique_ptr<HttpRoutes>>& http_routes() const { return http_routes_; }

  const ServiceContext& context;
  std::deque<ServiceLoop>& loops;  // One for each event loop.
  // Starts in-process RPCs on ServiceContext::shared_loop, from FrontEnd::Start until Shutdown.
  LocalCaller* local_caller = nullptr;

 private:
  std::vector<std::unique_ptr<Service>> services_;
  std::vector<std::unique_ptr<HttpRoutes>> http_routes_;
};

}  // namespace kvorum::api
