#pragma once
// GrpcConnection owns the socket of one gRPC client, with or without TLS, and its RPCs.
//
// A connection belongs to one event loop, whose thread reads the socket. A pool thread or another
// loop may submit a response, which is written with that thread's output batch (output_batch.h) or
// immediately. One lock therefore guards all shared state, above all the session. It is never held
// while a handler runs.
//
// In one turn, a connection reads and starts RPCs for one time slice of the loop, and writes a
// limited number of bytes. It then yields to the other connections.
//
// A client that does not send its connection preface within kPrefaceTimeout is closed. A client
// that is silent for one to two keepalive intervals is pinged, and closed if it does not respond.
//
// A connection starts closing when its session is over, after a protocol error, or when the client
// half-closes it. Unfinished calls are cancelled, and the remaining output is flushed. The socket
// is closed only when that cannot discard a response (net/http/linger.h).
//
// To size its window, a grpc-go client sends a ping whenever data arrives and none is outstanding.
// That ping and its ACK cost more than a small response, so the ACK waits until kPingBytes have
// been sent since the last one, or for at most kPingDelay. Other pings are acknowledged at once.
//
// Threads: Start, OnEvents, Drain and Close run on the event loop, and the rest on any thread.

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/async/event_loop.h"
#include "api/async/output_batch.h"
#include "api/transport/grpc_session.h"
#include "api/transport/output_buffer.h"
#include "api/transport/routes.h"
#include "api/transport/server_stream.h"
#include "net/http/linger.h"
#include "net/tls/session/session.h"

namespace kvorum::api {

class GrpcConnection final : public IoHandler,
                             public Output,
                             public std::enable_shared_from_this<GrpcConnection>,
                             private GrpcEvents {
 public:
  static constexpr Duration kPrefaceTimeout = std::chrono::seconds(20);
  static constexpr Duration kLingering = std::chrono::seconds(1);
  static constexpr Duration kPingDelay = std::chrono::milliseconds(250);
  // Less than the two thirds of its initial window at which grpc-go enlarges it.
  static constexpr int64_t kPingBytes = 40 << 10;

  // A new RPC. A stream starts with only its headers, and a unary RPC with its request.
  struct Begun {
    std::shared_ptr<ServerStream> stream;
    const Route* route = nullptr;  // Null if `path` is unknown.
    std::string path;
    ReceivedMessage request;
  };
  // Shared by the connections of one event loop, and must outlive them.
  struct Settings {
    EventLoop* loop = nullptr;
    const Routes* routes = nullptr;
    GrpcSession::Options session;
    Duration keepalive_interval{};
    Duration keepalive_timeout{};
    std::function<void(Begun)> begin;  // Called on the event loop for each new RPC.
    // Optional. If it returns true, the RPC is not begun. It is reset with REFUSED_STREAM, unless
    // this function has finished it.
    std::function<bool(const Begun&)> deflects;
    // Called on the event loop when the connection has closed.
    std::function<void(GrpcConnection*)> on_end;
  };

  // Takes ownership of `fd`, which must be non-blocking. `tls` and `http` may be null.
  GrpcConnection(const Settings* settings, int fd, std::unique_ptr<tls::Session> tls,
                 std::shared_ptr<const ClientIdentity> client, std::shared_ptr<HttpStreams> http);
  ~GrpcConnection() override;

  // Starts serving. `read` holds the bytes already read from the socket.
  void Start(std::string_view read);
  void OnEvents(uint32_t events) override;
  void Flush() override;
  // Runs `work` under the connection's lock, then sends the frames that it has submitted.
  void RunLocked(absl::FunctionRef<void()> work);
  const ClientIdentity& client() const { return *client_; }
  TimePoint started() const { return started_; }  // Runs on the event loop's thread.
  // Runs on the event loop's thread. REQUIRES: the connection is not closed.
  TransferSample SampleTransfers();
  // Starts a graceful shutdown. Calls are accepted until the client acknowledges the first GOAWAY,
  // or `ping_timeout` passes without progress. The connection closes after its last response.
  void Drain(Duration ping_timeout);
  // Returns true if the client's CA has left the bundle; see tls::Session::draining.
  bool is_distrusted();
  // Returns whether the client may still start a call.
  bool accepts_calls();
  // Returns whether the client may still start a call, or has one that may need the server.
  bool needs_server();
  // Resets the finished RPCs whose responses the client is not reading.
  void CutOffSlowReaders();
  void Close();

 private:
  class Call;
  enum class Reading { kNothing, kSome, kAll, kEnd };
  class IdleTimer;
  // A posted task that keeps the connection alive until it has run.
  class Turn final : public Tag {
   public:
    void Complete(bool ok) override;
    std::shared_ptr<GrpcConnection> connection;
  };
  // Sends a ping ACK that no other write has carried. It also keeps the connection alive.
  class PingTimer final : public Tag {
   public:
    void Complete(bool ok) override;
    Timer timer;
    std::shared_ptr<GrpcConnection> connection;  // Non-null while the timer is set.
  };

  // Called by the session, and therefore with the lock held.
  std::shared_ptr<GrpcStream> NewStream() override;
  void OnCall(GrpcStream* stream, std::string_view path) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnMessage(GrpcStream* stream, ReceivedMessage message) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnHalfClosed(GrpcStream* stream) override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnWritten(GrpcStream* stream) override;
  void OnOver(GrpcStream* stream) override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // These run on the event loop.
  void Receive(bool to_the_end);
  Reading Read(char* bytes, size_t size, size_t* n);
  // Feeds `bytes` to the session and queues the RPCs that they complete.
  void Take(std::string_view bytes);
  // Starts the queued RPCs. Returns false if the time slice has expired first.
  bool BeginQueuedCalls();
  void BeginCall(Begun begun);
  // Continues reading after the other connections have had their turn.
  void YieldTurn();
  void OnEndOfInput();
  void StartLinger();
  void CheckLinger();
  Duration quiet_period() const;
  bool SentBulkRecently() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnDrainTimeout();
  void SetTimer(Duration duration);
  void StopTimer();
  void OnTimer();
  void SetPingTimer();
  bool PingAckIsDue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AckPing() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t framed_bytes() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void BeginUnary(Call* call, ReceivedMessage request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Schedules this connection to run again on the event loop.
  void PostTurn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Sends the session's frames with this thread's output batch, or immediately if it has none.
  void SendSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Send() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Return false if the socket would block or has failed.
  bool WritePlain() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool WriteTls() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountWritten(size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Break() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ignores further input, cancels unfinished calls and flushes the output.
  void StartClosing() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  http::PendingOutput pending_output() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns whether output is backed up but has advanced since the previous call. The client is
  // then alive, and a PING is delayed by that output.
  bool IsReadingBacklog() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Shuts down the sending side.
  void SendCloseNotify() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Settings& settings_;
  const int fd_;
  const std::shared_ptr<const ClientIdentity> client_;
  const std::shared_ptr<HttpStreams> http_;

  // Used only on the event loop.
  bool closed_ = false;
  bool stopped_reading_ = false;        // after the end of the input, or a flood while closing
  std::optional<http::Linger> linger_;  // set while the connection is closing
  std::optional<Duration> drain_ping_timeout_;  // set by Drain
  bool idle_at_drain_ = false;
  TimePoint started_;
  bool received_input_ = false;    // Input has arrived since the timer was set.
  bool ping_outstanding_ = false;  // A keepalive ping is outstanding.
  IdleTimer* timer_ = nullptr;     // owns itself
  PingTimer ping_timer_;
  std::vector<Begun> queued_;  // No input is read until these have been started.

  absl::Mutex mutex_;
  const std::unique_ptr<tls::Session> tls_ ABSL_PT_GUARDED_BY(mutex_);
  GrpcSession session_ ABSL_GUARDED_BY(mutex_);
  OutputBuffer out_ ABSL_GUARDED_BY(mutex_);
  std::string record_ ABSL_GUARDED_BY(mutex_);   // TLS plaintext that must be retried unchanged.
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;  // Nothing can be sent any more.
  bool close_sent_ ABSL_GUARDED_BY(mutex_) = false;  // The sending side is shut down.
  bool in_batch_ ABSL_GUARDED_BY(mutex_) = false;    // Registered in an output batch.
  bool blocked_ ABSL_GUARDED_BY(mutex_) = false;     // The socket is full, or the turn is over.
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;     // see StartClosing
  int64_t framed_at_ping_ack_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t written_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t delivered_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // at the last IsReadingBacklog
  TimePoint last_bulk_write_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  Turn turn_ ABSL_GUARDED_BY(mutex_);
  std::vector<Begun> begun_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api
