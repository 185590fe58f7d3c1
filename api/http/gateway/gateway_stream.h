#pragma once
// GatewayStream is one streaming call of the gateway. The JSON values of the body are sent as
// requests, in order and as they arrive. Responses are returned as lines until the service ends the
// stream.
//
// A client that finishes its body keeps its watch and receives its events. Closing the connection
// cancels the call. As in etcd's gateway, invalid JSON silently ends the requests but not the
// stream.
//
// Threads: the event loop of the connection.

#include <memory>
#include <string>

#include "api/http/gateway/gateway.h"

namespace kvorum::api {

class GatewayStream {
 public:
  GatewayStream(Gateway* gateway, std::shared_ptr<http::Exchange> exchange,
                const GatewayRoute* route, bool is_websocket);
  GatewayStream(const GatewayStream&) = delete;

  static Detached Serve(std::shared_ptr<GatewayStream> self);
  void Cancel() { call_->Cancel(); }
  bool streams_requests() const { return route_.descriptor->client_streaming(); }

 private:
  // Registers the stream with the gateway for the lifetime of this object.
  class Entry {
   public:
    explicit Entry(GatewayStream* stream) : stream_(stream) {
      stream_->gateway_.streams_.insert(stream_);
    }
    Entry(const Entry&) = delete;
    ~Entry() { stream_->gateway_.streams_.erase(stream_); }

   private:
    GatewayStream* stream_;
  };

  // Sets the metadata and reads a single request, so that their errors are found before the call.
  Task<grpc::Status> Prepare();
  // Runs the call and returns its final status.
  static Task<grpc::Status> Run(std::shared_ptr<GatewayStream> self);
  static Detached SendBody(std::shared_ptr<GatewayStream> self);
  // Returns false if no more requests should be sent, because the input is invalid or the call is
  // over.
  Task<bool> SendValues(JsonFramer& framer, std::string_view bytes, bool at_end);
  Task<bool> SendValue(std::string value);
  void CloseRequests();
  Task<void> ForwardResponses();
  // Returns false if the client is gone or has been evicted.
  Task<bool> WriteLine(std::string line);
  Task<void> EndResponse(grpc::Status status);
  EventLoop& loop() { return gateway_.loop_; }

  Gateway& gateway_;
  const std::shared_ptr<http::Exchange> exchange_;
  const GatewayRoute& route_;
  const bool is_websocket_;
  // Shared with the exchange, which cancels it if the client disconnects.
  const std::shared_ptr<LocalCall> call_;
  ByteBuffer only_request_;  // For a method without client streaming.
  grpc::Status failure_;     // A gateway error, which overrides the service's status.
  bool responded_ = false;
  bool evicted_ = false;
  bool over_ = false;  // The last response has been read, so no request can be sent.
};

}  // namespace kvorum::api
