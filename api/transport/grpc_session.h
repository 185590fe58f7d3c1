#pragma once
// GrpcSession is the server side of gRPC over one HTTP/2 connection, without the socket. It turns
// input bytes into calls and messages, and responses and statuses into output bytes. It is the only
// user of nghttp2 in this folder.
//
// These limits apply to each client, which is told why it exceeded one:
//   - Headers: kMaxHeaderListBytes and kMaxHeaderFields. The connection is closed.
//   - One message: max_message_bytes. The RPC fails as soon as the length prefix arrives.
//   - All incomplete messages and all calls: the budgets shared by all connections.
//   - Pings: the rate that keepalive_min_time allows. The client gets a GOAWAY.
//   - Calls and small responses that the client does not read: its share of the budget of calls.
//   - Streams: max_concurrent_streams. Further streams are refused.
//
// Flow control: a stream is decoded one message ahead of its handler. Decoded bytes are returned to
// the stream's window at once, so a message of any size arrives. Later bytes stay undecoded in a
// backlog, which the window bounds and the message budget is charged for. Stream windows start at
// 64 KiB and grow to fit the largest message of the connection, which then needs no WINDOW_UPDATE.
//
// Follows, in what clients are told, grpc-go internal/transport/http2_server.go.
// Threads: one at a time. Events are raised inside Receive, Frame, ResumeReading and SendStatus.
// They may call only Hold, LetGo and ResumeReading.

#include <absl/container/inlined_vector.h>
#include <absl/strings/cord.h>
#include <grpcpp/support/status.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <boost/intrusive/list.hpp>

#include "api/transport/call_context.h"
#include "api/transport/grpc_headers.h"
#include "api/transport/http_streams.h"
#include "api/transport/output_buffer.h"
#include "api/transport/server_stream.h"
#include "api/transport/transfer_sample.h"
#include "api/wire/byte_buffer.h"
#include "api/wire/message_budget.h"
#include "base/clock.h"
#include "server/memory_limit.h"

struct nghttp2_session;

namespace kvorum::api {

// Limits of one RPC's headers, after HPACK decoding.
inline constexpr size_t kMaxHeaderListBytes = 256 << 10;
inline constexpr size_t kMaxHeaderFields = 1000;

// The session's state of one RPC. The owner derives from it to add its own.
class GrpcStream : public boost::intrusive::list_base_hook<> {
 public:
  // `head` is filled before the first event.
  explicit GrpcStream(CallContext* head) : head_(*head) {}
  virtual ~GrpcStream();
  GrpcStream(const GrpcStream&) = delete;

  // REQUIRES: the stream is not closed.
  const std::shared_ptr<GrpcStream>& self() const { return self_; }

 private:
  friend class GrpcSession;

  CallContext& head_;
  int32_t id_ = 0;                    // 0 once the stream is closed.
  std::shared_ptr<GrpcStream> self_;  // Keeps the stream alive until it is closed.
  MessageBudget* calls_ = nullptr;    // charged with cost_
  size_t cost_ = 0;
  size_t header_charge_ = 0;  // the part of cost_ that is for large headers
  bool began_ = false;        // OnCall has been raised.
  bool is_http_ = false;      // its events go to HttpStreams

  // State of the message being received.
  std::array<uint8_t, 5> prefix_;  // The compressed flag and the length.
  uint8_t prefix_bytes_ = 0;
  bool ignores_rest_ = false;  // Further client data is discarded.
  size_t held_ = 0;            // Bytes charged to the connection's budget.
  std::string message_;
  size_t message_left_ = 0;

  bool paused_ = false;              // The handler has not taken the last message.
  absl::Cord backlog_;               // Bytes received while paused.
  bool half_close_pending_ = false;  // END_STREAM follows the backlog.

  // State of the output.
  absl::InlinedVector<Slice, 4> outgoing_;
  size_t next_ = 0;   // Index in outgoing_.
  size_t begin_ = 0;  // Offset in that slice.
  size_t outgoing_bytes_ = 0;
  bool headers_sent_ = false;
  bool deferred_ = false;  // nghttp2 waits for nghttp2_session_resume_data.
  bool has_status_ = false;
  grpc::Status status_;
  size_t unread_ = 0;     // Charged bytes of a response that the client has not read.
  bool sampled_ = false;  // SampleTransfers has seen it waiting, and nothing was framed since.
};

class GrpcEvents {
 public:
  virtual ~GrpcEvents() = default;

  virtual std::shared_ptr<GrpcStream> NewStream() = 0;
  // The request headers are complete. `path` is of the form "/etcdserverpb.KV/Put".
  virtual void OnCall(GrpcStream* stream, std::string_view path) = 0;
  // The stream's next message is not delivered before ResumeReading, but a refusal may be.
  virtual void OnMessage(GrpcStream* stream, ReceivedMessage message) = 0;
  // The client has half-closed the stream.
  virtual void OnHalfClosed(GrpcStream* stream) = 0;
  // All messages have been framed.
  virtual void OnWritten(GrpcStream* stream) = 0;
  // The last event: the status has been framed, or the client has gone.
  virtual void OnOver(GrpcStream* stream) = 0;
};

class GrpcSession {
 public:
  struct Options {
    size_t max_message_bytes = 0;
    uint32_t max_concurrent_streams = 0;  // 0: no limit
    Duration keepalive_min_time{};
    MessageBudget* messages = nullptr;  // The pointers must outlive the session.
    MessageBudget* calls = nullptr;
    server::MemoryLimit* memory = &server::NoMemoryLimit();
  };

  // The arguments outlive the session. `http` is null on a port that serves only gRPC. Otherwise it
  // receives the HTTP requests, and pings are not counted, as in etcd.
  GrpcSession(const Options* options, GrpcEvents* events, HttpStreams* http = nullptr);
  // REQUIRES: no stream is open, for example after EndAll.
  ~GrpcSession();
  GrpcSession(const GrpcSession&) = delete;
  GrpcSession& operator=(const GrpcSession&) = delete;

  // Processes input. Returns false if the caller must stop reading, and close the connection after
  // sending what Frame still yields.
  bool Receive(std::string_view bytes);
  // Appends pending frames to `out` until it holds about `max_bytes` bytes.
  void Frame(size_t max_bytes, OutputBuffer* out);
  // Whether Frame would give something.
  bool wants_to_send() const;
  // Returns true if the session is finished and the connection can be closed.
  bool over() const;
  // Returns true once the client's connection preface has arrived.
  bool preface_received() const { return preface_received_; }
  // Returns why the server is aborting the connection, or "" if it is not.
  std::string_view end_reason() const { return end_reason_; }
  size_t open_streams() const { return open_streams_; }
  // Leaves the socket's fields at 0. Takes time proportional to the number of streams.
  TransferSample SampleTransfers();

  // REQUIRES for these three: the stream is not closed.
  // Refuse resets it with REFUSED_STREAM, which promises that the RPC has had no effect.
  void Refuse(GrpcStream* stream);
  void SendMessage(GrpcStream* stream, ByteBuffer message);
  void SendStatus(GrpcStream* stream, const grpc::Status& status);
  // Returns true if all messages of `stream` have been framed.
  static bool IsWritten(const GrpcStream& stream) { return stream.outgoing_bytes_ == 0; }

  // Charges a message that no handler has read yet. Returns false if the budget is exhausted.
  bool Hold(size_t bytes) { return messages_.Hold(bytes); }
  void LetGo(size_t bytes) { messages_.LetGo(bytes); }
  // Decodes the stream's next message, because the handler has taken the previous one.
  void ResumeReading(GrpcStream* stream);

  // Submits the ACK of the client's last ping, which is otherwise held until its next ping.
  void AckPing();
  bool owes_ping() const { return owed_ping_.has_value(); }
  // Returns true if that ping is one with which grpc-go estimates the bandwidth-delay product.
  bool owes_bdp_ping() const;
  // Sends a keepalive ping to detect a dead connection.
  void SendPing();
  // Sends a GOAWAY that still admits every stream, and then a PING. Its acknowledgement shows that
  // no further call is in flight, and triggers GoAway.
  void AnnounceShutdown();
  // Sends the final GOAWAY, which refuses all streams after the current ones.
  void GoAway();
  // Returns false after GoAway.
  bool accepts_calls() const;
  // Returns whether any open stream has no status yet.
  bool has_unfinished_calls() const;
  // Reports the calls without a status as over, for a connection that is closing. Their streams are
  // not reset, so the client sees the connection's error. REQUIRES: Receive is not called again.
  void AbandonUnfinishedCalls();
  // Resets the streams whose status is queued behind data that the client is not reading.
  void CutOffSlowReaders();
  // Closes all streams after the connection is gone.
  void EndAll();

 private:
  struct Callbacks;
  friend struct Callbacks;

  // The request headers being received.
  struct RequestHeaders {
    std::string path;
    std::string content_type;
    std::string method;
    std::string host;
    size_t hosts = 0;  // number of Host headers
    HeaderValidator validator;
    size_t bytes = 0;
    size_t fields = 0;
    grpc::Status error;  // Not OK if the headers are malformed.
  };

  bool AddField(GrpcStream* stream, std::string_view name, std::string_view value);
  bool ChargeHeaders(GrpcStream* stream);
  void FinishHeaders(GrpcStream* stream);
  grpc::Status ResolveAuthority(CallContext* call) const;
  void RejectStream(int32_t id, uint32_t code);
  void RejectHeaders(GrpcStream* stream, int http_status, const grpc::Status& status);
  void ReceiveData(GrpcStream* stream, std::string_view bytes);
  size_t DecodeMessages(GrpcStream* stream, std::string_view bytes, size_t following);
  void DecodeBacklog(GrpcStream* stream);
  bool BeginMessage(GrpcStream* stream, size_t received);
  void GrowStreamWindows(size_t bytes);
  void EndMessage(GrpcStream* stream);
  void RefuseMessage(GrpcStream* stream, grpc::Status why);
  void HalfClose(GrpcStream* stream);
  void Respond(GrpcStream* stream);
  void SubmitTrailers(GrpcStream* stream);
  void TakeOutgoing(GrpcStream* stream, size_t bytes);
  void ReceivePing(const uint8_t* payload);
  void CountPing();
  void End(std::string_view reason, uint32_t code);
  void Close(GrpcStream* stream);
  void ChargeResponse(GrpcStream* stream);
  size_t call_budget_bytes() const;

  const Options& options_;
  GrpcEvents& events_;
  HttpStreams* const http_;
  nghttp2_session* session_ = nullptr;
  ConnectionMessages messages_;
  OutputBuffer* out_ = nullptr;  // Set while Frame is running.
  RequestHeaders head_;
  std::string_view end_reason_;
  boost::intrusive::list<GrpcStream> streams_;
  size_t open_streams_ = 0;
  size_t unread_ = 0;          // of all streams
  size_t header_charges_ = 0;  // of all streams
  bool framed_sampled_stream_ = false;
  int faults_ = 0;
  int32_t last_stream_;  // see SendGoAway
  bool preface_received_ = false;
  bool decoding_ = false;         // DecodeMessages is running.
  size_t stream_window_bytes_;    // the last SETTINGS_INITIAL_WINDOW_SIZE submitted
  size_t queued_rejections_ = 0;  // upper bound; see RejectStream
  std::string preface_;           // The first SETTINGS frame, until it has been framed.

  std::optional<std::array<uint8_t, 8>> owed_ping_;  // its payload

  // See CountPing.
  bool sent_since_ping_ = false;
  int ping_strikes_ = 0;
  TimePoint last_ping_ = TimePoint::min();
};

}  // namespace kvorum::api
