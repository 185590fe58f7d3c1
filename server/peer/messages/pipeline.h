#pragma once
// Pipeline sends messages to one member as individual POST requests, several at a time and in no
// particular order. It is the fallback when no stream is connected. A message for which no
// connection could be established is posted to the member's next URL.
//
// Threads: Push on any thread, the rest on the event loop for outgoing connections
// (PeerContext::dial_loop). Follows etcd rafthttp/pipeline.go.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "raft/types.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/messages/message_queue.h"

namespace kvorum::server::peer {

class Pipeline : public std::enable_shared_from_this<Pipeline> {
 public:
  // `picker` and `status` are shared with the member's other channels.
  Pipeline(const PeerContext* context, MemberId to, std::shared_ptr<UrlPicker> picker,
           std::shared_ptr<PeerStatus> status);

  // Returns false, without moving from `message`, if the queue is full or the pipeline is stopped.
  bool Push(raft::Message&& message);
  // Drops queued and in-flight messages without reporting them.
  void Stop();

 private:
  struct Sending;
  void Pump();
  // `attempts` is the number of URLs that may still be tried.
  void Post(const std::shared_ptr<const raft::Message>& message, size_t attempts);
  void OnReply(const Sending& sending, StatusOr<http::Reply> reply);

  const PeerContext* const context_;
  const MemberId to_;
  const std::shared_ptr<UrlPicker> picker_;
  const std::shared_ptr<PeerStatus> status_;
  MessageQueue queue_{kPipelineQueueMessages, kPipelineQueueBytes};
  int workers_ = 0;  // Number of requests in flight.
  uint64_t next_request_ = 0;
  std::map<uint64_t, std::weak_ptr<http::Closable>> requests_;
  bool stopped_ = false;
};

}  // namespace kvorum::server::peer
