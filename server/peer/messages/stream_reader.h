#pragma once
// StreamReader reads one kind of stream from one peer. It dials the peer, reads messages until the
// connection fails, and redials at most once per redial interval.
//
// A stream that is silent for the I/O timeout is closed; the writer sends three heartbeats in that
// time. Messages from one connection reach the handler in order.
//
// Threads: the accept loop, although the reader dials. That loop also writes the streams, so a
// message and its response need no second thread. Follows etcd rafthttp/stream.go.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "net/http/client/client_connection.h"
#include "net/http/io_loop.h"
#include "raft/types.h"
#include "server/peer/codec/stream_codec.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/link/url_picker.h"

namespace kvorum::server::peer {

class StreamReader : public std::enable_shared_from_this<StreamReader> {
 public:
  StreamReader(const PeerContext* context, MemberId from, StreamKind kind,
               std::shared_ptr<UrlPicker> picker, std::shared_ptr<PeerStatus> status);

  void Start();
  // No message reaches the handler after this.
  void Stop();
  // Returns the incarnation of the process that writes the stream, or an empty string if there is
  // no stream or its writer sent none.
  const std::string& source() const { return source_; }
  // Closes the stream and redials if a process other than `incarnation` writes it.
  void RedialUnlessFrom(const std::string& incarnation);

 private:
  void Dial();
  void SendRequest();
  void OnHead(const Status& status);
  // Handles an error response. `text` is the body, which is read only for status 412.
  void Refused(int http_status, std::string text);
  void ReadRefusal(std::string so_far);
  void Read();
  void OnChunk(const StatusOr<std::string_view>& chunk);
  // Decodes `chunk` and delivers its messages.
  Status Feed(StreamDecoder& decoder, std::string_view chunk);
  // Dials a new stream while the draining one is still read, so that no message in flight is lost.
  void Replace();
  void ReadReplaced();
  void Receive(raft::Message message);
  void DialFailed(std::string_view reason);
  void CountRefusal();
  void Lost(const Status& status);
  void Redial();

  const PeerContext* const context_;
  const MemberId from_;
  const StreamKind kind_;
  const std::shared_ptr<UrlPicker> picker_;
  const std::shared_ptr<PeerStatus> status_;

  Url url_;  // The URL in use.
  std::shared_ptr<http::ClientConnection> connection_;
  std::unique_ptr<StreamDecoder> decoder_;
  // The previous stream, until the peer ends it. Null except after Replace.
  std::shared_ptr<http::ClientConnection> replaced_;
  std::unique_ptr<StreamDecoder> replaced_decoder_;
  std::vector<raft::Message> messages_;  // Decoded but not yet delivered.
  bool was_connected_ = false;  // True from a successful dial until OnProcessEnded is called.
  size_t refusals_ = 0;         // Number of consecutive refused connections.
  TimePoint next_dial_;
  http::Timer redial_;
  bool stopped_ = false;
  std::string source_;
};

}  // namespace kvorum::server::peer
