#include "api/http/gateway/gateway_stream.h"

#include <utility>

#include "api/http/exchange_waits.h"
#include "api/http/gateway/messages.h"
#include "api/http/gateway/metadata.h"
#include "api/http/gateway/replies.h"
#include "api/wire/errors.h"
#include "net/http/rpc_mapping.h"

namespace kvorum::api {
namespace {

// By default, nginx holds a response back until its buffer is full or the response has ended.
http::Headers StreamHeaders() {
  http::Headers headers = ResponseHeaders();
  headers.emplace_back("X-Accel-Buffering", "no");
  return headers;
}

}  // namespace

GatewayStream::GatewayStream(Gateway* gateway, std::shared_ptr<http::Exchange> exchange,
                             const GatewayRoute* route, bool is_websocket)
    : gateway_(*gateway),
      exchange_(std::move(exchange)),
      route_(*route),
      is_websocket_(is_websocket),
      call_(std::make_shared<LocalCall>(&gateway->loop_, exchange_->request().remote_host)) {}

Detached GatewayStream::Serve(std::shared_ptr<GatewayStream> self) {
  const EventLoop::Hold hold(&self->loop());
  co_await self->loop().Switch();
  const grpc::Status prepared = co_await self->Prepare();
  if (!prepared.ok()) {
    self->exchange_->Respond(ErrorReply(prepared));
    co_return;
  }
  const LocalCall* const call = self->call_.get();
  const CallSlots::Slot slot = co_await self->gateway_.shared_.slots.Take(&self->loop(), call);
  if (!slot) {
    self->exchange_->Respond(
        ErrorReply(call->cancelled() ? call->status() : ToStatus(server::Error::kStopped)));
    co_return;
  }
  const Entry entry(self.get());
  const grpc::Status status = co_await Run(self);
  co_await self->EndResponse(status);
}

Task<grpc::Status> GatewayStream::Prepare() {
  const grpc::Status headers = AddMetadata(exchange_->request(), call_->mutable_context());
  if (!headers.ok()) co_return headers;
  exchange_->OnGone([&slots = gateway_.shared_.slots, call = call_] { slots.Cancel(call.get()); });
  if (route_.descriptor->client_streaming()) co_return grpc::Status::OK;
  co_return co_await gateway_.ReadRequest(*exchange_, route_, &only_request_);
}

Task<grpc::Status> GatewayStream::Run(std::shared_ptr<GatewayStream> self) {
  GatewayStream& stream = *self;
  const bool reads_body = stream.route_.descriptor->client_streaming();
  if (!reads_body) stream.call_->SetOnlyRequest(std::move(stream.only_request_));
  stream.gateway_.services_.Begin(stream.call_, stream.route_.method);
  if (reads_body) SendBody(self);
  co_await stream.ForwardResponses();
  stream.over_ = true;
  co_return stream.call_->status();
}

// Keeps reading the body even when it is no longer needed, in order to detect a disconnect.
Detached GatewayStream::SendBody(std::shared_ptr<GatewayStream> self) {
  const EventLoop::Hold hold(&self->loop());
  JsonFramer framer(self->gateway_.max_value_bytes());
  PartialMessage partial(&self->gateway_.shared_.request_budget);
  bool open = true;
  bool at_end = false;
  while (!at_end) {
    const http::BodyChunk chunk = co_await BodyRead(self->exchange_.get(), &self->loop());
    if (chunk.state == http::BodyChunk::State::kBroken) {
      self->Cancel();
      co_return;
    }
    at_end = chunk.state == http::BodyChunk::State::kEnd;
    if (!open) continue;
    open = co_await self->SendValues(framer, chunk.bytes, at_end);
    if (!partial.Resize(framer.held_bytes())) {
      self->failure_ = TooMuchHeld();
      self->Cancel();
      co_return;
    }
    if (!open || at_end) self->CloseRequests();
  }
}

Task<bool> GatewayStream::SendValues(JsonFramer& framer, std::string_view bytes, bool at_end) {
  auto state = framer.Feed(&bytes);
  while (state == JsonFramer::State::kValue) {
    const bool sent = co_await SendValue(framer.TakeValue());
    if (!sent) co_return false;
    state = framer.Feed(&bytes);
  }
  if (state == JsonFramer::State::kMore && at_end) state = framer.End();
  if (state == JsonFramer::State::kValue) {
    const bool sent = co_await SendValue(framer.TakeValue());
    co_return sent;
  }
  co_return state == JsonFramer::State::kMore;
}

Task<bool> GatewayStream::SendValue(std::string value) {
  if (over_) co_return false;
  StatusOr<ByteBuffer> request = co_await gateway_.EncodeRequest(std::move(value), route_);
  if (!request.ok()) co_return false;
  const bool sent =
      co_await Operation([&](Tag* tag) { return call_->Send(*std::move(request), tag); });
  co_return sent;
}

void GatewayStream::CloseRequests() {
  if (!over_) call_->HalfClose();
}

// Forwards responses until the service ends the stream. Cancels the call if the client disconnects.
Task<void> GatewayStream::ForwardResponses() {
  for (bool client_there = true;;) {
    ByteBuffer bytes;
    const bool received = co_await Operation([&](Tag* tag) { return call_->Receive(&bytes, tag); });
    if (!received) co_return;
    if (!client_there) continue;
    const auto print = [&]() -> StatusOr<std::string> {
      ASSIGN_OR_RETURN(const std::string json,
                       PrintResponse(bytes, route_.descriptor->output_type()));
      return http::RpcResultLine(json);
    };
    StatusOr<std::string> line =
        co_await gateway_.shared_.workers.Run(&loop(), bytes.size(), print);
    if (line.ok()) {
      if (!std::exchange(responded_, true)) exchange_->StartResponse(200, StreamHeaders());
      bytes = ByteBuffer();  // releases its part of the budget
      client_there = co_await WriteLine(std::move(*line));
    } else {
      failure_ = ToGrpc(line.status());
    }
    if (!client_there || !line.ok()) Cancel();
  }
}

// The messages of a bidirectional stream hold no memory of the response budgets.
Task<bool> GatewayStream::WriteLine(std::string line) {
  if (route_.descriptor->client_streaming() || line.size() <= kUnchargedBytes) {
    co_return co_await ResponseWrite(exchange_.get(), &loop(), std::move(line));
  }
  const LargeResponses::Recipient recipient = {exchange_.get(), call_.get(), is_websocket_};
  const LargeResponses::Outcome outcome =
      co_await gateway_.large_responses_.Write(&recipient, std::move(line), nullptr);
  evicted_ = outcome == LargeResponses::Outcome::kEvicted;
  co_return outcome == LargeResponses::Outcome::kWritten;
}

Task<void> GatewayStream::EndResponse(grpc::Status status) {
  if (evicted_) co_return;
  if (gateway_.stopping_ && status.error_code() == grpc::StatusCode::CANCELLED) {
    status = ToStatus(server::Error::kStopped);
  }
  status = failure_.ok() ? InGatewayWords(std::move(status)) : failure_;
  if (!responded_) {
    http::Headers headers;
    if (!status.ok()) headers = {{"Content-Type", "application/json"}};
    const int http_status = HttpStatusOf(status.error_code());
    gateway_.CloseIfShedding(http_status, &headers);
    exchange_->StartResponse(http_status, std::move(headers));
  }
  if (!status.ok()) co_await ResponseWrite(exchange_.get(), &loop(), ErrorLine(status));
  exchange_->End();
}

}  // namespace kvorum::api
