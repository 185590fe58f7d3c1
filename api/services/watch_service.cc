#include "api/services/watch_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/services/watch_queue.h"
#include "api/tracing/operation_spans.h"
#include "api/wire/splice.h"
#include "base/failpoint/failpoint.h"
#include "base/metrics/metrics.h"

namespace kvorum::api {
namespace {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using server::Error;

mvcc::WatchCreate ToWatchCreate(WatchCreateRequest& request) {
  mvcc::WatchCreate create;
  create.key = std::move(*request.mutable_key());
  create.range_end = std::move(*request.mutable_range_end());
  create.start_revision = Revision(request.start_revision());
  create.watch_id = request.watch_id();
  create.prev_kv = request.prev_kv();
  create.progress_notify = request.progress_notify();
  create.fragment = request.fragment();
  for (const int filter : request.filters()) {
    if (filter == WatchCreateRequest::NOPUT) create.no_put = true;
    if (filter == WatchCreateRequest::NODELETE) create.no_delete = true;
  }
  return create;
}

metrics::Histogram& AddSeconds(const char* name, const char* help) {
  return metrics::Default().AddHistogram(name, help, metrics::ExponentialBounds(.001, 2, 14));
}

metrics::Histogram& control_seconds =
    AddSeconds("etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
               "The total duration in seconds of running through the send loop control stream "
               "response.");
metrics::Histogram& response_seconds =
    AddSeconds("etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
               "The total duration in seconds of running through the send loop watch stream "
               "response all events.");
metrics::Histogram& event_seconds =
    AddSeconds("etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
               "The average duration in seconds of running through the send loop watch stream "
               "response, per event.");

// Records the time that sending `response` took.
void CountSent(const mvcc::WatchResponse& response, Duration took) {
  if (response.created || response.canceled) return control_seconds.Observe(took);
  response_seconds.Observe(took);
  if (!response.events.empty()) {
    event_seconds.Observe(took / static_cast<int64_t>(response.events.size()));
  }
}

// Returns true if `response` refuses or cancels a watch because of the stream's credentials.
bool IsAuthRejection(const mvcc::WatchResponse& response) {
  constexpr Error kAuthErrors[] = {Error::kUserEmpty, Error::kPermissionDenied,
                                   Error::kInvalidAuthToken, Error::kAuthOldRevision};
  return response.canceled && std::ranges::any_of(kAuthErrors, [&](Error error) {
           return response.cancel_reason == GoErrorText(ToStatus(error));
         });
}

// Evaluates beforeSendWatchResponse. A sleep there suspends one stream, not its event loop.
auto PassSendFailpoint(EventLoop* loop) {
  return Operation([loop](Tag* tag) {
    FAILPOINT_ASIDE(beforeSendWatchResponse, [loop, tag] { loop->Post(tag, true); });
    return Progress::kPending;
  });
}

// Serves one client's watch stream.
class WatchSession {
 public:
  WatchSession(StreamCall* call, server::Server* server, const Interceptors* interceptors,
               Authenticator* authenticator, size_t fragment_bytes, server::MemoryLimit* memory)
      : call_(*call),
        auth_(server->auth()),
        interceptors_(*interceptors),
        authenticator_(*authenticator),
        predates_auth_(!authenticator->enabled()),
        fragment_bytes_(fragment_bytes),
        spans_(call->trace.get()),
        queue_(&call->loop(), memory),
        stream_(server->watchable_store().NewStream(&queue_)) {}

  // Closing the queue wakes a reader that is waiting for responses from a stopped stage.
  Task<grpc::Status> Run() {
    call_.OnDone([this] { queue_.Close(); });
    call_.on_users_changed = [this] { EndForbidden(); };
    call_.watch_backlog = [this] { return Backlog(); };
    WriteLoop();
    const grpc::Status read = co_await ReadLoop();
    if (read.ok()) co_await call_.Done();
    call_.OnDone(nullptr);
    call_.on_users_changed = nullptr;
    call_.watch_backlog = nullptr;
    queue_.Close();
    co_await writer_done_.Wait();
    co_return read.ok() ? ToStatus(Error::kWatchCanceled) : read;
  }

 private:
  // Reads requests until the client half-closes the stream (OK) or sends a malformed message.
  Task<grpc::Status> ReadLoop() {
    ByteBuffer bytes;
    for (;;) {
      co_await queue_.ResponsesBelowLimit();
      const bool received = co_await call_.Read(&bytes);
      if (!received) co_return grpc::Status::OK;
      WatchRequest request;
      const grpc::Status parsed = call_.Parse(bytes, &request);
      if (!parsed.ok()) {
        OnReceiveFailure("watch", parsed);
        co_return parsed;
      }
      if (request.has_create_request()) {
        spans_.OnCreate(request.create_request());
        mvcc::WatchCreate create = ToWatchCreate(*request.mutable_create_request());
        // Other streams get a turn before the permission check. Nothing may suspend between that
        // check and Create, because EndForbidden runs only once per auth change.
        if (authenticator_.enabled()) co_await call_.loop().Switch();
        if (create.start_revision < Revision(0)) {
          // Create refuses this watch for every user, so it is neither a read nor a denial.
        } else if (authenticator_.enabled()) {
          co_await Admit(&create);
        } else {
          predates_auth_ = true;
          call_.observed.Notify(&RpcObserver::OnRead, create.key, create.range_end);
        }
        queue_.ExpectResponse();
        stream_->Create(std::move(create));
      } else {
        Handle(request);
      }
    }
  }

  // Checks the user's read permission. If it is denied, sets `create->refusal` and returns false.
  Task<bool> Admit(mvcc::WatchCreate* create) {
    const std::string_view first_key("\0", 1);
    const std::string_view key = create->key.empty() ? first_key : create->key;
    Error error = co_await authenticator_.Identify(call_, &user_);
    // Clients do not retry a refused watch, so it waits until this member can resolve the token.
    while (!call_.over() && (error == Error::kTimeout || IsDiskFault(error) ||
                             IsQuarantine(error) || error == Error::kStopped)) {
      if (error != Error::kTimeout) co_await Sleep(call_.loop(), kTickMax);
      error = co_await authenticator_.Identify(call_, &user_);
    }
    const auto check = [&] { return auth_.MayRead(user_, key, create->range_end); };
    if (error == Error::kOk) error = authenticator_.Authorize(call_.context, &user_, check);
    call_.observed.Notify(&RpcObserver::OnWatch, key, create->range_end, error);
    if (error != Error::kOk) create->refusal = GoErrorText(ToStatus(error));
    co_return error == Error::kOk;
  }

  // Cancels the watches that the user has lost permission for. If another auth change intervenes,
  // this function is called again for it.
  void EndForbidden() {
    if (user_.revision == 0) user_ = authenticator_.IdentifyNow(call_.context);
    // A client that has the new password logs in again and resumes its watches.
    if (authenticator_.HasNewPassword(call_.context, user_)) {
      return call_.Stop(
          grpc::Status(grpc::StatusCode::UNAVAILABLE,
                       "etcdserver: the password was changed; reopen the watch stream"));
    }
    stream_->CancelIf(
        [&auth = auth_, name = user_.username](std::string_view key, std::string_view range_end) {
          if (!auth.IsReadRevoked(name, key, range_end)) return std::string();
          return GoErrorText(ToStatus(Error::kPermissionDenied));
        });
  }

  void Handle(const WatchRequest& request) {
    switch (request.request_union_case()) {
      case WatchRequest::kCancelRequest:
        queue_.ExpectResponse();
        stream_->Cancel(request.cancel_request().watch_id());
        break;
      case WatchRequest::kProgressRequest:
        queue_.ExpectResponse();
        stream_->RequestProgress();
        break;
      case WatchRequest::kCreateRequest:  // Handled in ReadLoop.
      case WatchRequest::REQUEST_UNION_NOT_SET:
        break;  // Possibly from a newer client, which should keep its watches.
    }
  }

  Detached WriteLoop() {
    const EventLoop::Hold hold(&call_.loop());
    for (bool alive = true; alive;) {
      co_await queue_.Filled();
      mvcc::WatchResponse response;
      bool more = false;
      if (!queue_.Pop(&response, &more)) break;
      if (predates_auth_ && IsAuthRejection(response)) {
        call_.Stop(grpc::Status(grpc::StatusCode::UNAVAILABLE,
                                "etcdserver: authentication was enabled; reopen the watch stream"));
        break;
      }
      if (FAILPOINT_ANY_ON() && !response.created) co_await PassSendFailpoint(&call_.loop());
      spans_.OnResponse(response);
      writing_ = &response;
      write_began_ = std::chrono::steady_clock::now();
      alive = co_await Write(response, more);
      writing_ = nullptr;
      CountSent(response, std::chrono::steady_clock::now() - write_began_);
      if (alive) call_.observed.Notify(&RpcObserver::OnEventsSent, response);
      if (queue_.TakeCapacityWanted()) stream_->OnCapacityAvailable();
    }
    queue_.Close();
    writer_done_.Set();  // May destroy *this.
  }

  // Sends a response, fragmented if needed. A cancellation by compaction has no header revision.
  Task<bool> Write(const mvcc::WatchResponse& response, bool more) {
    etcdserverpb::ResponseHeader header;
    interceptors_.FillHeaderWithoutRevision(&header);
    header.set_revision(response.revision.value());
    std::vector<ByteBuffer> chunks = EncodeWatchResponse(header, response, fragment_bytes_);
    for (size_t i = 0; i < chunks.size(); ++i) {
      const bool more_follows = more || i + 1 < chunks.size();
      const bool written = co_await call_.Write(&chunks[i], more_follows);
      if (!written) co_return false;
    }
    co_return true;
  }

  WatchBacklog Backlog() {
    WatchBacklog backlog = queue_.Backlog(writing_);
    if (writing_ != nullptr) backlog.blocked = std::chrono::steady_clock::now() - write_began_;
    return backlog;
  }

  StreamCall& call_;
  const server::AuthStore& auth_;
  const Interceptors& interceptors_;
  Authenticator& authenticator_;
  server::AuthInfo user_;  // The user of the last watch that was created.
  // True if the stream was used while authentication was disabled, when its client could not get a
  // token. Metadata is fixed per stream, so a rejection closes such a stream with Unavailable:
  // clients then log in and resume their watches, whereas they treat a cancellation as final.
  bool predates_auth_;
  const size_t fragment_bytes_;
  WatchSpans spans_;
  WatchQueue queue_;
  const mvcc::WatchResponse* writing_ = nullptr;  // The response that is being sent, if any.
  TimePoint write_began_;
  Signal writer_done_;
  std::unique_ptr<mvcc::WatchStream> stream_;  // Destroyed before its sink, queue_.
};

}  // namespace

WatchService::WatchService(const ServiceContext& context) : Service(context, "etcdserverpb.Watch") {
  Add(StreamMethod{.name = "Watch",
                   .handle = Handler(&WatchService::Watch),
                   .required_role = RequiredRole::kNone,  // Each watch is authorized separately.
                   .is_watch = true});
}

Task<grpc::Status> WatchService::Watch(StreamCall& call) {
  WatchSession session(&call, &server(), &interceptors(), &authenticator(), max_request_bytes(),
                       &memory());
  co_return co_await session.Run();
}

}  // namespace kvorum::api
