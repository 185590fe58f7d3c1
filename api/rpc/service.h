#pragma once
// Service is the base of the gRPC services: a table from method names to handlers, and the code
// that runs around every handler.
//
// Handlers receive and return serialized bytes, so that a put is decoded directly into its Raft
// request and a range response is spliced together without decoding. No generated service class is
// needed.
//
// A unary RPC passes the interceptors, the role check (RequiredRole) and the handler, and then its
// response is sent. A stream does the same, and is listed in its loop's StreamRegistry meanwhile.
//
// Threads: all event loops call one Service at once. An RPC runs on the loop of its connection,
// unless its method has `shares_state`.

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "api/rpc/authenticator.h"
#include "api/rpc/await_server.h"
#include "api/rpc/call.h"
#include "api/rpc/call_metrics.h"
#include "api/rpc/interceptors.h"
#include "api/rpc/stream_registry.h"
#include "api/transport/routes.h"
#include "api/transport/server_stream.h"
#include "server/server.h"

namespace kvorum::api {

class Admission;

class MessageBudget;
class Tracer;
struct AdmissionBudgets;

// The RPCs of one event loop.
struct ServiceLoop {
  // Both arguments must outlive this object.
  ServiceLoop(EventLoop* loop, server::Server* server) : loop(*loop), registry(loop, server) {}

  EventLoop& loop;
  StreamRegistry registry;  // The streams that run on this loop.
  // The number of unfinished RPCs that arrived on this loop. They may finish on any thread.
  std::atomic<int64_t> calls = 0;
};

// Dependencies that all services share. All pointers must outlive the services.
struct ServiceContext {
  server::Server* server = nullptr;
  Interceptors* interceptors = nullptr;
  Authenticator* authenticator = nullptr;
  ServiceLoop* shared_loop = nullptr;     // See StreamMethod::shares_state.
  AdmissionBudgets* budgets = nullptr;    // Memory budgets for responses.
  MessageBudget* messages = nullptr;      // Memory budget for requests.
  server::MemoryLimit* memory = nullptr;  // Memory limit of the process.
  ResponseCompressor* compressor = nullptr;
  Tracer* tracer = nullptr;  // Null if tracing is disabled.
  // Maximum size of a client message. As in etcd, it is --max-request-bytes plus 512 KiB.
  size_t max_request_bytes = 0;
};

struct UnaryMethod {
  std::string name;  // Without the service name.
  std::function<Task<Reply>(UnaryCall&)> handle;
  OnLearner on_learner = OnLearner::kRefused;
  size_t long_request_bytes = SIZE_MAX;  // Larger requests are decoded on a pool thread.
  bool may_wait_long = false;            // If set, the handler can observe cancellation.
  // Checked before the handler runs. The default requires the root role.
  RequiredRole required_role = RequiredRole::kRoot;
};

struct StreamMethod {
  std::string name;
  // Returns the stream's final status.
  std::function<Task<grpc::Status>(StreamCall&)> handle;
  OnLearner on_learner = OnLearner::kRefused;
  // Set if the method's RPCs share state without a lock. They all run on one event loop,
  // ServiceContext::shared_loop.
  bool shares_state = false;
  // How the client sees the method. A unary RPC that may wait long can be served as a one-message
  // stream.
  CallKind kind = CallKind::kStream;
  RequiredRole required_role = RequiredRole::kRoot;  // As in UnaryMethod.
  // The stream carries one response in chunks. Like a unary call, it may finish during a shutdown.
  bool is_finite = false;
  // The stream reports changes of keys, so it ends while this member applies no entries.
  bool is_watch = false;
};

class Service {
 public:
  // `full_name` is the name in the proto file, such as "etcdserverpb.KV".
  Service(const ServiceContext& context, std::string full_name);
  virtual ~Service() = default;

  const std::string& full_name() const { return full_name_; }
  void AddTo(Routes* routes);

  // These serve one RPC. `method` is the index in the method's Route. Called on the thread of
  // `home`.
  Detached ServeUnary(ServiceLoop* home, size_t method, std::shared_ptr<ServerStream> stream,
                      ReceivedMessage request);
  Detached ServeStream(ServiceLoop* home, size_t method, std::shared_ptr<ServerStream> stream);

 protected:
  // These register a method. They are called by the derived class's constructor.
  void Add(UnaryMethod method);
  void Add(StreamMethod method);
  // Binds a member function of the derived class as a handler.
  template <typename Derived, typename Result, typename Call>
  std::function<Task<Result>(Call&)> Handler(Task<Result> (Derived::*method)(Call&)) {
    return
        [self = static_cast<Derived*>(this), method](Call& call) { return (self->*method)(call); };
  }

  server::Server& server() const { return *context_.server; }
  Interceptors& interceptors() const { return *context_.interceptors; }
  Authenticator& authenticator() const { return *context_.authenticator; }
  AdmissionBudgets& budgets() const { return *context_.budgets; }
  server::MemoryLimit& memory() const { return *context_.memory; }
  size_t max_request_bytes() const { return context_.max_request_bytes; }

  // Proposes `request` as the RPC's user; see api::Propose. A put, a deletion, a txn or a lease
  // revocation must be the RPC's own request, because a repetition decodes it again. `admission`
  // holds the request's place in the write window, if it has one.
  Task<Reply> Propose(UnaryCall& call, RaftRequest request, Admission* admission = nullptr);
  // Like Propose, but waits while the client has its share of writes in flight.
  Task<Reply> ProposeInTurn(UnaryCall& call, RaftRequest request);

 private:
  struct LazyMetrics {
    std::once_flag once;
    std::optional<MethodMetrics> metrics;
  };

  // Records the authenticated user in the request's header, and then proposes the request. Proposes
  // it again if an auth change has preceded it in the Raft log. `admission` may be null.
  Task<Reply> ProposeAsUser(UnaryCall& call, RaftRequest request, Admission* admission);
  std::string PathOf(const std::string& method) const { return "/" + full_name_ + "/" + method; }
  Task<Reply> Serve(size_t method, UnaryCall& call, const grpc::Status& received);
  const MethodMetrics& MetricsOf(const std::string& method, LazyMetrics* lazy);
  void LogIfSlow(size_t method, const UnaryCall& call, const Reply& reply, Duration spent) const;

  const ServiceContext context_;
  const std::string full_name_;
  std::vector<UnaryMethod> unary_;
  std::vector<StreamMethod> streams_;
  // Each element is empty until the method's first RPC. A method that AddCallMetrics does not
  // register has no series before then, like etcd's lock and election methods.
  std::deque<LazyMetrics> unary_metrics_;
  std::deque<LazyMetrics> stream_metrics_;
};

}  // namespace kvorum::api
