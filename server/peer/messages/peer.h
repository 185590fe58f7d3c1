#pragma once
// Peer owns all channels to one other member (streams and pipeline) and picks one for each message.
//
// Threads: any, except for Admit and Attach. Stop waits for the I/O threads, and must be called
// before destruction. Follows etcd rafthttp/peer.go, remote.go.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/messages/duplicate_guard.h"
#include "server/peer/messages/pipeline.h"
#include "server/peer/messages/prober.h"
#include "server/peer/messages/stream_reader.h"
#include "server/peer/messages/stream_writer.h"

namespace kvorum::server::peer {

class Peer {
 public:
  Peer(const PeerContext* context, MemberId id, std::vector<Url> urls);

  // Starts dialing and probing.
  void Start();
  // Closes all channels. The handler receives nothing from this peer afterwards.
  void Stop();

  // Sends `message` without blocking. If the queue is full, drops it and reports the loss.
  void Send(raft::Message message);
  // See DuplicateGuard::Admit. Accept loop only.
  void Admit(const std::shared_ptr<http::Exchange>& exchange, std::function<void()> admitted) {
    guard_->Admit(exchange, std::move(admitted));
  }
  // Attaches a stream request that the peer dialed to the matching writer. Accept loop only.
  void Attach(StreamKind kind, std::shared_ptr<http::Exchange> exchange);

  const std::shared_ptr<PeerStatus>& status() const { return status_; }
  const std::shared_ptr<UrlPicker>& picker() const { return picker_; }

 private:
  // Queues the message on the first open channel. Returns nullopt on success, or the channel's name
  // if it is full.
  std::optional<std::string_view> TryChannels(raft::Message* message);

  const PeerContext* const context_;
  const MemberId id_;
  const std::shared_ptr<PeerStatus> status_;
  const std::shared_ptr<UrlPicker> picker_;
  const std::shared_ptr<StreamWriter> msgapp_writer_;
  const std::shared_ptr<StreamWriter> message_writer_;
  const std::shared_ptr<StreamReader> msgapp_reader_;
  const std::shared_ptr<StreamReader> message_reader_;
  const std::shared_ptr<Pipeline> pipeline_;
  const std::shared_ptr<Prober> prober_;
  const std::shared_ptr<DuplicateGuard> guard_;
};

// A member that is not yet a known peer. It has no streams and is reached only by POST.
class Remote {
 public:
  Remote(const PeerContext* context, MemberId id, std::vector<Url> urls);

  void Stop();
  void Send(raft::Message message);

 private:
  const PeerContext* const context_;
  const MemberId id_;
  const std::shared_ptr<PeerStatus> status_;
  const std::shared_ptr<Pipeline> pipeline_;
};

}  // namespace kvorum::server::peer
