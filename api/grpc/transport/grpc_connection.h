#pragma once
// GrpcConnection: the socket of one client that speaks gRPC, with TLS or without, and its calls.
//
// The queue's thread reads. Whoever has an answer hands it over on its own thread, and the bytes
// leave with that thread's burst (output_batch.h), or at once. So all that is shared, the session
// above all, has one lock, which is never held while a handler runs.
//
// A client that says nothing within kGreetingTimeout is closed. One that falls silent for the
// keepalive interval, or up to twice that, is sent a ping, and closed if it does not answer.
//
// A connection starts closing when its session is over, after a protocol error, or when the client
// half-closes it. Unfinished calls are cancelled, and the remaining output is flushed. The socket
// is closed only when that cannot discard a response (server/http/linger.h).
//
// Go's clients send a ping behind each answer, to measure the way. One that comes with a call is
// answered with whatever is sent next, within kPingDelay: a write of its own costs as much as the
// call's.
//
// Threads: Start, OnEvents, Drain and Close on the queue's; the rest on any.

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/grpc/output_batch.h"
#include "api/grpc/queue.h"
#include "api/grpc/routes.h"
#include "api/grpc/server_stream.h"
#include "api/grpc/transport/grpc_session.h"
#include "api/grpc/transport/output_buffer.h"
#include "server/http/linger.h"
#include "server/tls/session.h"

namespace kvorum::api {

class GrpcConnection final : public Watched,
                             public Output,
                             public std::enable_shared_from_this<GrpcConnection>,
                             private GrpcEvents {
 public:
  static constexpr Duration kGreetingTimeout = std::chrono::seconds(20);
  static constexpr Duration kLingering = std::chrono::seconds(1);
  static constexpr Duration kPingDelay = std::chrono::milliseconds(10);

  // A call that has begun: a stream with its head alone, any other with its request.
  struct Begun {
    std::shared_ptr<ServerStream> stream;
    const Route* route = nullptr;  // null: nobody serves `path`
    std::string path;
    ReceivedMessage request;
  };
  // Shared by all connections, and outlives them.
  struct Settings {
    CallQueue* queue = nullptr;
    const Routes* routes = nullptr;
    GrpcSession::Options session;
    Duration keepalive_interval{};
    Duration keepalive_timeout{};
    std::function<void(Begun)> begin;             // on the queue's thread
    std::function<void(GrpcConnection*)> on_end;  // likewise; the last word of a connection
  };

  // Takes over the socket, which is non-blocking. `tls` and `http` may be null.
  GrpcConnection(const Settings* settings, int fd, std::unique_ptr<server::tls::Session> tls,
                 std::shared_ptr<const ClientIdentity> client, std::shared_ptr<HttpStreams> http);
  ~GrpcConnection() override;

  // `read`: what was read from it already.
  void Start(std::string_view read);
  void OnEvents(uint32_t events) override;
  void Flush() override;
  // Runs `work` under the connection's lock, then sends the frames that it has submitted.
  void RunLocked(absl::FunctionRef<void()> work);
  const ClientIdentity& client() const { return *client_; }
  // Runs on the queue's thread. REQUIRES: the connection is not closed.
  TransferSample SampleTransfers();
  // Starts a graceful shutdown. Calls are accepted until the client acknowledges the first GOAWAY,
  // or `ping_timeout` passes without progress. The connection closes after its last response.
  void Drain(Duration ping_timeout);
  // Returns whether the client may still start a call.
  bool accepts_calls();
  // Returns whether the client may still start a call, or has one that may need the server.
  bool needs_server();
  // Calls that have ended, but for a client that does not read, are over.
  void CutOffSlowReaders();
  void Close();

 private:
  class Call;
  enum class Reading { kNothing, kSome, kEnd };
  class Timer;
  // Keeps the connection until it has completed.
  class Turn final : public Tag {
   public:
    void Complete(bool ok) override;
    std::shared_ptr<GrpcConnection> connection;
  };
  // Answers a ping that nothing has taken along; likewise.
  class PingTimer final : public Tag {
   public:
    void Complete(bool ok) override;
    Alarm alarm;
    std::shared_ptr<GrpcConnection> connection;  // while it is set
  };

  // Called by the session, and so by whoever holds the lock.
  std::shared_ptr<GrpcStream> NewStream() override;
  void OnCall(GrpcStream* stream, std::string_view path) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnMessage(GrpcStream* stream, ReceivedMessage message) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnHalfClosed(GrpcStream* stream) override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnWritten(GrpcStream* stream) override;
  void OnOver(GrpcStream* stream) override ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // On the queue's thread.
  void Receive(bool to_the_end);
  Reading Read(char* bytes, size_t size, size_t* n);
  // Begins the calls that have come with `bytes`.
  void Take(std::string_view bytes);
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

  void BeginUnary(Call* call, ReceivedMessage request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Has the queue's thread come back to this connection.
  void PostTurn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The session's frames leave with the thread's burst.
  void SendSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Send() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // False: the socket takes no more for now.
  bool WritePlain() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool WriteTls() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountWritten(size_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Break() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ignores further input, cancels unfinished calls and flushes the output.
  void StartClosing() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  server::http::PendingOutput pending_output() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns whether output is backed up but has advanced since the previous call. The client is
  // then alive, and a PING is delayed by that output.
  bool IsReadingBacklog() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Tells the client that nothing follows.
  void SayEnd() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Settings& settings_;
  const int fd_;
  const std::shared_ptr<const ClientIdentity> client_;
  const std::shared_ptr<HttpStreams> http_;

  // The queue's thread's.
  bool closed_ = false;
  bool stopped_reading_ = false;  // after the end of the input, or a flood while closing
  std::optional<server::http::Linger> linger_;  // set while the connection is closing
  std::optional<Duration> drain_ping_timeout_;  // set by Drain
  bool idle_at_drain_ = false;
  TimePoint end_of_greeting_;
  bool heard_ = false;      // something, since the timer was set
  bool asked_ = false;      // by a ping, whether the client is still there
  Timer* timer_ = nullptr;  // owns itself
  PingTimer ping_timer_;

  absl::Mutex mutex_;
  const std::unique_ptr<server::tls::Session> tls_ ABSL_PT_GUARDED_BY(mutex_);
  GrpcSession session_ ABSL_GUARDED_BY(mutex_);
  OutputBuffer out_ ABSL_GUARDED_BY(mutex_);
  std::string record_ ABSL_GUARDED_BY(mutex_);   // of TLS, to be offered as it is until it has left
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;  // nothing can be sent any more
  bool said_all_ ABSL_GUARDED_BY(mutex_) = false;  // and the client has been told
  bool in_batch_ ABSL_GUARDED_BY(mutex_) = false;  // of some thread
  bool blocked_ ABSL_GUARDED_BY(mutex_) = false;   // by a socket that is full
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;   // see StartClosing
  int64_t written_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t delivered_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // at the last IsReadingBacklog
  TimePoint last_bulk_write_ ABSL_GUARDED_BY(mutex_) = TimePoint::min();
  Turn turn_ ABSL_GUARDED_BY(mutex_);
  std::vector<Begun> begun_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api
