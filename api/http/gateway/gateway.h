#pragma once
// The JSON gateway. POST /v3/<path> with a JSON request calls the gRPC method that routes.h maps it
// to, and responds in JSON. /v3beta/ is an alias of /v3/.
//
// A call takes the same path as a gRPC call, without the socket (transport/local_call.h).
// Interceptors, limits, errors and streams are therefore the same, and a new gRPC method is
// available here automatically. A unary call returns one object or {"code":...,"message":...}. A
// stream returns one line {"result":{...}} per message, and {"error":{...}} if it fails.
//
// Limits:
//   - A request's JSON may be twice the maximum message size.
//   - Incomplete request bodies may total `max_held_bytes`. Beyond that, a sender gets "too many
//     requests".
//   - Large unread responses have the same limit, beyond which further ones wait
//     (large_responses.h).
//   - At most `max_concurrent_streams` calls run at once, because etcd's gateway sends all calls
//     over one connection.
//   - A stream reads its next message only after the client has accepted the previous one.
//
// Threads: each event loop has a Gateway for its own connections, and all of them share the limits.
// The loop converts small messages. Larger ones are converted on other threads (json_workers.h), so
// that they delay no keepalive. Follows grpc-gateway's runtime and etcd server/embed/serve.go
// (registerGateway).

#include <functional>
#include <memory>
#include <string>
#include <unordered_set>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "api/http/gateway/call_slots.h"
#include "api/http/gateway/json_framer.h"
#include "api/http/gateway/json_workers.h"
#include "api/http/gateway/large_responses.h"
#include "api/http/gateway/routes.h"
#include "api/http/router.h"
#include "api/transport/local_call.h"
#include "api/wire/message_budget.h"
#include "base/threads/notification.h"

namespace kvorum::api {

class GatewayStream;

class Gateway {
 public:
  struct Options {
    uint32_t max_concurrent_streams = 0;  // 0: no limit
    size_t max_request_bytes = 0;         // The services' limit for one message.
    size_t max_held_bytes = 0;            // Limit for incomplete bodies, and for unread responses.
    Duration stall_timeout{};             // See FrontEndOptions::stall_timeout.
    size_t conversion_threads = 1;        // See JsonWorkers.
    // Returns true if client certificates currently identify users in gRPC. The gateway ignores the
    // CommonName, so it then rejects clients that present one. Null means never.
    std::function<bool()> uses_cert_auth;
    // Returns true if a client should move to another member, given whether this member has just
    // failed its request. Null means never.
    std::function<bool(bool failed)> sheds_clients = nullptr;
  };

  // The state that the gateways of all event loops share. Thread-safe.
  struct Shared {
    Shared(const Options& options, GatewayRoutes routes);

    const Options options;
    const GatewayRoutes routes;
    CallSlots slots;
    MessageBudget request_budget;  // For the incomplete request bodies.
    LargeResponses::Budgets response_budgets;
    JsonWorkers workers;
  };

  // `services` starts RPCs on `loop`. The loop must finish before any argument or this object is
  // destroyed.
  Gateway(EventLoop* loop, LocalCaller* services, Shared* shared);

  // The router must not be used after this object is destroyed.
  void Mount(HttpRouter* router);
  // Fails open streams and new calls with "etcdserver: server stopped". Any thread.
  Detached Stop();
  // Blocks after Stop until the unary calls have finished or `deadline` has passed.
  void AwaitUnaryCalls(TimePoint deadline) const { quiet_.WaitUntil(deadline); }

 private:
  friend class GatewayStream;
  // Counts a running unary call for the lifetime of this object. A call whose body is still
  // arriving is not counted and does not delay shutdown, because it would be rejected anyway.
  class UnaryCount {
   public:
    explicit UnaryCount(Gateway* gateway) : gateway_(*gateway) { ++gateway_.unary_calls_; }
    UnaryCount(const UnaryCount&) = delete;
    ~UnaryCount() {
      --gateway_.unary_calls_;
      gateway_.NotifyIfDrained();
    }

   private:
    Gateway& gateway_;
  };

  void Handle(std::shared_ptr<http::Exchange> exchange);
  // Adds "Connection: close", HTTP/1.1's counterpart of GOAWAY, if the member sheds the client
  // that receives `status`.
  void CloseIfShedding(int status, http::Headers* headers) const;
  Detached ServeUnary(std::shared_ptr<http::Exchange> exchange, const GatewayRoute* route,
                      bool is_websocket);
  // Waits for `reservation` before it converts a large response to JSON.
  Task<http::Reply> CallUnary(http::Exchange& exchange, const GatewayRoute& route,
                              std::shared_ptr<LocalCall> call,
                              ResponseBudget::Reservation* reservation);
  // Converts the result of a unary call to a JSON response. Thread-safe.
  http::Reply ToReply(const grpc::Status& status, ByteBuffer response,
                      const google::protobuf::Descriptor* type);
  // Reads the whole body and encodes its first JSON value as the request. An empty body is an empty
  // request.
  Task<grpc::Status> ReadRequest(http::Exchange& exchange, const GatewayRoute& route,
                                 ByteBuffer* request);
  Task<StatusOr<ByteBuffer>> EncodeRequest(std::string json, const GatewayRoute& route);
  // Returns the status for a JSON value that `framer` rejected.
  grpc::Status FramerStatus(const JsonFramer& framer) const;
  size_t max_value_bytes() const { return 2 * options_.max_request_bytes; }
  // Notifies quiet_ if the gateway is shutting down and no unary call is left.
  void NotifyIfDrained();

  Shared& shared_;
  const Options& options_;
  EventLoop& loop_;
  LocalCaller& services_;

  // Used only on the event loop.
  bool stopping_ = false;
  int64_t unary_calls_ = 0;
  std::unordered_set<GatewayStream*> streams_;
  std::unordered_set<LocalCall*> waiters_;  // Lock and Campaign requests without a response.
  LargeResponses large_responses_;

  Notification quiet_;  // Notified during shutdown, once no unary call is left.
};

}  // namespace kvorum::api
