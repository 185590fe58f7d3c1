#pragma once
// A gRPC service as a table from method name to handler, and what surrounds every handler.
//
// Requests and answers are bytes, decoded and encoded by the handlers, so that a put is decoded
// straight into its log entry and a list is spliced together undecoded. No generated service class
// is needed.
//
// Around a unary handler: interceptors, audience, handler, answer. Around a stream handler the same
// on its queue, with the stream in the queue's StreamRegistry meanwhile.

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/grpc/authenticator.h"
#include "api/grpc/await_server.h"
#include "api/grpc/call.h"
#include "api/grpc/call_metrics.h"
#include "api/grpc/interceptors.h"
#include "api/grpc/routes.h"
#include "api/grpc/server_stream.h"
#include "api/grpc/stream_registry.h"
#include "server/server.h"

namespace kvorum::api {

class MessageBudget;
class Tracer;
struct AdmissionBudgets;

// Parts that all services share. Everything pointed to outlives them.
struct ServiceContext {
  server::Server* server = nullptr;
  Interceptors* interceptors = nullptr;
  Authenticator* authenticator = nullptr;
  CallQueue* calls = nullptr;                // unary methods, and streams that are as short
  CallQueue* streams = nullptr;              // all others: a thread of their own
  StreamRegistry* registry = nullptr;        // of the streams on `streams`
  StreamRegistry* short_registry = nullptr;  // of those on `calls`
  AdmissionBudgets* responses = nullptr;     // of responses
  MessageBudget* messages = nullptr;         // of requests
  MemoryLimit* memory = nullptr;             // of the process
  ResponseCompressor* compressor = nullptr;
  Tracer* tracer = nullptr;  // null: no call is traced
  // One message of a client, at most (etcd: max-request-bytes and half a MiB on top).
  size_t max_request_bytes = 0;
};

struct UnaryMethod {
  std::string name;  // without the service's
  std::function<Task<Reply>(UnaryCall&)> handle;
  OnLearner on_learner = OnLearner::kRefused;
  size_t long_request_bytes = SIZE_MAX;  // longer ones are decoded on a pool thread
  bool may_wait_long = false;            // has a UnaryCall::client
  // Asked before the handler. A method that does not say whom it serves is root's.
  Audience audience = Audience::kRoot;
};

struct StreamMethod {
  std::string name;
  // Returns what the stream ends with.
  std::function<Task<grpc::Status>(StreamCall&)> handle;
  OnLearner on_learner = OnLearner::kRefused;
  // Clients open one for a single request, and none is sent more than it asks for: it is served
  // like a unary call. Each change of thread would cost more than the rest of it.
  bool is_short = false;
  // To the client: a call that may wait for long can be served as a stream of one message.
  CallKind kind = CallKind::kStream;
  Audience audience = Audience::kRoot;  // as a unary method's
  // The stream carries one response in chunks. Like a unary call, it may finish during a shutdown.
  bool is_finite = false;
};

class Service {
 public:
  // `full_name` as in the proto file: "etcdserverpb.KV".
  Service(const ServiceContext& context, std::string full_name);
  virtual ~Service() = default;

  void AddTo(Routes* routes);

  // A call of the method that the route has named. On the thread of `calls`.
  Detached ServeUnary(size_t method, std::shared_ptr<ServerStream> stream, ReceivedMessage request);
  Detached ServeStream(size_t method, std::shared_ptr<ServerStream> stream);

 protected:
  // In the constructor of the derived class.
  void Add(UnaryMethod method);
  void Add(StreamMethod method);
  // One of its methods as a handler.
  template <typename Derived, typename Result, typename Call>
  std::function<Task<Result>(Call&)> Handler(Task<Result> (Derived::*method)(Call&)) {
    return
        [self = static_cast<Derived*>(this), method](Call& call) { return (self->*method)(call); };
  }

  server::Server& server() const { return *context_.server; }
  Interceptors& interceptors() const { return *context_.interceptors; }
  Authenticator& authenticator() const { return *context_.authenticator; }
  AdmissionBudgets& budgets() const { return *context_.responses; }
  MemoryLimit& memory() const { return *context_.memory; }
  size_t max_request_bytes() const { return context_.max_request_bytes; }

  // Proposes for the user of the call; see api::Propose.
  Task<Reply> Propose(UnaryCall& call, RaftRequest request);

 private:
  Task<Reply> ProposeSigned(UnaryCall& call, RaftRequest request);
  std::string PathOf(const std::string& method) const { return "/" + full_name_ + "/" + method; }
  Task<Reply> Serve(size_t method, UnaryCall& call, const grpc::Status& received);
  void LogIfSlow(size_t method, const UnaryCall& call, const Reply& reply, Duration spent) const;

  const ServiceContext context_;
  const std::string full_name_;
  std::vector<UnaryMethod> unary_;
  std::vector<StreamMethod> streams_;
  std::vector<MethodMetrics> unary_metrics_;
  // Null before the first call: etcd has those of locks and elections only from then on. Each
  // belongs to the thread that serves its method.
  std::vector<std::unique_ptr<MethodMetrics>> stream_metrics_;
};

}  // namespace kvorum::api
