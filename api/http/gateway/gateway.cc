#include "api/http/gateway/gateway.h"

#include <utility>

#include "api/http/exchange_waits.h"
#include "api/http/gateway/gateway_stream.h"
#include "api/http/gateway/messages.h"
#include "api/http/gateway/metadata.h"
#include "api/http/gateway/replies.h"
#include "api/http/gateway/websocket.h"
#include "api/wire/errors.h"
#include "api/wire/response_budget.h"
#include "base/strings.h"
#include "net/http/rpc_mapping.h"

namespace kvorum::api {

using grpc::StatusCode;

namespace {

constexpr std::string_view kPrefix = "/v3/";
constexpr std::string_view kOldPrefix = "/v3beta/";
constexpr char kNameIgnored[] =
    "CommonName of client sending a request against gateway will be ignored and not used as "
    "expected";

// Maps the /v3beta/ prefix to /v3/.
std::string PresentPath(const std::string& path) {
  if (!path.starts_with(kOldPrefix)) return path;
  return std::string(kPrefix) + path.substr(kOldPrefix.size());
}

// Returns true for the RPCs that wait for a lock or an election, possibly for hours.
bool WaitsForTurn(const GatewayRoute& route) {
  return route.method == "/v3lockpb.Lock/Lock" || route.method == "/v3electionpb.Election/Campaign";
}

}  // namespace

Gateway::Shared::Shared(const Options& options, GatewayRoutes routes)
    : options(options),
      routes(std::move(routes)),
      slots(options.max_concurrent_streams),
      request_budget(options.max_held_bytes),
      response_budgets(options.max_held_bytes),
      workers(options.conversion_threads) {}

Gateway::Gateway(EventLoop* loop, LocalCaller* services, Shared* shared)
    : shared_(*shared),
      options_(shared->options),
      loop_(*loop),
      services_(*services),
      large_responses_(loop, services, &shared->response_budgets, options_.stall_timeout) {}

void Gateway::Mount(HttpRouter* router) {
  router->Mount(std::string(kPrefix),
                [this](std::shared_ptr<http::Exchange> exchange) { Handle(std::move(exchange)); });
  router->Rename(std::string(kOldPrefix), std::string(kPrefix));
}

void Gateway::Handle(std::shared_ptr<http::Exchange> exchange) {
  if (!exchange->request().client_name.empty() && options_.uses_cert_auth &&
      options_.uses_cert_auth()) {
    exchange->Respond(http::TextReply(400, kNameIgnored));
    return;
  }
  const bool is_websocket = WantsWebSocket(exchange->request());
  if (is_websocket) exchange = OpenWebSocket(exchange);
  if (exchange == nullptr) return;
  const auto route = shared_.routes.find(PresentPath(exchange->request().path));
  if (route == shared_.routes.end()) {
    exchange->Respond(ErrorReply(grpc::Status(StatusCode::NOT_FOUND, "Not Found")));
  } else if (exchange->request().method != "POST") {
    exchange->Respond(ErrorReply(grpc::Status(StatusCode::UNIMPLEMENTED, "Method Not Allowed")));
  } else if (route->second.descriptor->server_streaming()) {
    GatewayStream::Serve(
        std::make_shared<GatewayStream>(this, std::move(exchange), &route->second, is_websocket));
  } else {
    ServeUnary(std::move(exchange), &route->second, is_websocket);
  }
}

void Gateway::CloseIfShedding(int status, http::Headers* headers) const {
  if (options_.sheds_clients && options_.sheds_clients(status == 429 || status >= 500))
    headers->emplace_back("Connection", "close");
}

Detached Gateway::ServeUnary(std::shared_ptr<http::Exchange> exchange, const GatewayRoute* route,
                             bool is_websocket) {
  const EventLoop::Hold hold(&loop_);
  co_await loop_.Switch();
  const auto call = std::make_shared<LocalCall>(&loop_, exchange->request().remote_host);
  ResponseBudget::Reservation reservation(call->context().client.get());
  http::Reply reply = co_await CallUnary(*exchange, *route, call, &reservation);
  CloseIfShedding(reply.status, &reply.headers);
  if (reply.status == 401 && exchange->request().Header(http::kAvoid401Header) != nullptr) {
    reply.status = 403;
  }
  if (!reservation.granted()) {
    exchange->Respond(std::move(reply));
    co_return;
  }
  exchange->StartResponse(reply.status, std::move(reply.headers));
  const LargeResponses::Recipient recipient = {exchange.get(), call.get(), is_websocket};
  const LargeResponses::Outcome outcome =
      co_await large_responses_.Write(&recipient, std::move(reply.body), &reservation);
  if (outcome != LargeResponses::Outcome::kEvicted) exchange->End();
}

Task<http::Reply> Gateway::CallUnary(http::Exchange& exchange, const GatewayRoute& route,
                                     std::shared_ptr<LocalCall> call,
                                     ResponseBudget::Reservation* reservation) {
  const grpc::Status headers = AddMetadata(exchange.request(), call->mutable_context());
  if (!headers.ok()) co_return ErrorReply(headers);
  exchange.OnGone([&slots = shared_.slots, call] { slots.Cancel(call.get()); });

  ByteBuffer request;
  const grpc::Status read = co_await ReadRequest(exchange, route, &request);
  if (!read.ok()) co_return ErrorReply(read);
  const CallSlots::Slot slot = co_await shared_.slots.Take(&loop_, call.get());
  if (!slot)
    co_return ErrorReply(call->cancelled() ? call->status() : ToStatus(server::Error::kStopped));
  const UnaryCount count(this);

  if (call->context().deadline <= SystemClock().Now()) {  // An expired call is not started.
    co_return ErrorReply(DeadlineExceeded());
  }
  call->SetOnlyRequest(std::move(request));
  services_.Begin(call, route.method);
  ByteBuffer response;
  if (WaitsForTurn(route)) waiters_.insert(call.get());
  bool more = co_await Operation([&](Tag* tag) { return call->Receive(&response, tag); });
  waiters_.erase(call.get());
  ByteBuffer ignored;
  while (more) more = co_await Operation([&](Tag* tag) { return call->Receive(&ignored, tag); });
  if (response.size() > kUnchargedBytes) {
    co_await large_responses_.Reserve(reservation, response.size());
  }
  const auto print = [&] {
    return ToReply(call->status(), std::move(response), route.descriptor->output_type());
  };
  co_return co_await shared_.workers.Run(&loop_, response.size(), print);
}

http::Reply Gateway::ToReply(const grpc::Status& status, ByteBuffer response,
                             const google::protobuf::Descriptor* type) {
  if (!status.ok()) return ErrorReply(InGatewayWords(status));
  StatusOr<std::string> json = PrintResponse(response, type);
  if (!json.ok()) return ErrorReply(ToGrpc(json.status()));
  http::Reply reply;
  reply.headers = ResponseHeaders();
  reply.body = *std::move(json);
  return reply;
}

Task<grpc::Status> Gateway::ReadRequest(http::Exchange& exchange, const GatewayRoute& route,
                                        ByteBuffer* request) {
  JsonFramer framer(max_value_bytes());
  auto state = JsonFramer::State::kMore;
  PartialMessage partial(&shared_.request_budget);
  http::BodyChunk chunk;
  do {
    chunk = co_await BodyRead(&exchange, &loop_);
    std::string_view bytes = chunk.bytes;
    if (state == JsonFramer::State::kMore) state = framer.Feed(&bytes);
    if (state == JsonFramer::State::kError) co_return FramerStatus(framer);
    if (!partial.Resize(framer.held_bytes())) co_return TooMuchHeld();
  } while (chunk.state == http::BodyChunk::State::kMore);
  if (chunk.state == http::BodyChunk::State::kBroken) {
    co_return grpc::Status(StatusCode::INVALID_ARGUMENT, std::string(chunk.error));
  }
  if (state == JsonFramer::State::kMore) state = framer.End();
  if (state == JsonFramer::State::kError) co_return FramerStatus(framer);
  if (state == JsonFramer::State::kMore) co_return grpc::Status::OK;  // an empty body is {}
  StatusOr<ByteBuffer> encoded = co_await EncodeRequest(framer.TakeValue(), route);
  if (encoded.ok()) *request = std::move(*encoded);
  co_return ToGrpc(encoded.status());
}

Task<StatusOr<ByteBuffer>> Gateway::EncodeRequest(std::string json, const GatewayRoute& route) {
  const auto encode = [&] { return EncodeJsonRequest(json, route.descriptor->input_type()); };
  co_return co_await shared_.workers.Run(&loop_, json.size(), encode);
}

grpc::Status Gateway::FramerStatus(const JsonFramer& framer) const {
  if (!framer.too_large()) return grpc::Status(StatusCode::INVALID_ARGUMENT, framer.error());
  return grpc::Status(
      StatusCode::RESOURCE_EXHAUSTED,
      StrCat("grpc: received message larger than max (more than ", max_value_bytes(),
             " bytes of JSON vs. ", options_.max_request_bytes, ")"));
}

Detached Gateway::Stop() {
  const EventLoop::Hold hold(&loop_);
  co_await loop_.Switch();
  stopping_ = true;
  shared_.slots.Close();
  // Waiters would use up the grace period, which they need to remove their keys.
  for (LocalCall* waiter : waiters_) waiter->Finish(ToStatus(server::Error::kStopped));
  // GrpcFront::Shutdown stops the other streams, and lets a snapshot or a range read finish.
  for (GatewayStream* stream : streams_) {
    if (stream->streams_requests()) stream->Cancel();
  }
  NotifyIfDrained();
}

void Gateway::NotifyIfDrained() {
  if (stopping_ && unary_calls_ == 0) quiet_.Notify();
}

}  // namespace kvorum::api
