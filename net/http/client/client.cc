#include "net/http/client/client.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace kvorum::http {

// The queued and running requests to one URL.
struct Client::Host {
  explicit Host(IoLoop* loop) : growth_timer(loop) {}

  std::list<std::shared_ptr<PendingCall>> queue;
  size_t active = 0;   // Requests that have a connection or are establishing one.
  size_t dialing = 0;  // Active requests that are establishing a connection.
  Timer growth_timer;
};

// Shared with the requests in progress.
struct Client::State : std::enable_shared_from_this<State> {
  State(std::shared_ptr<IoLoop> the_loop, Options the_options)
      : loop(std::move(the_loop)), options(std::move(the_options)), sweep_timer(loop.get()) {}

  // Passes over the `skip` most recently used connections to `url`.
  std::shared_ptr<ClientConnection> TakeIdle(const std::string& url, size_t skip) {
    for (auto it = idle.begin(); it != idle.end(); ++it) {
      if (it->first != url || skip-- > 0) continue;
      auto connection = std::move(it->second.connection);
      idle.erase(it);
      return connection;
    }
    return nullptr;
  }

  bool HasIdle(const std::string& url) const {
    return std::ranges::any_of(idle, [&](const auto& one) { return one.first == url; });
  }

  // Starts the queued requests to `url` that can get a connection now.
  void Dispatch(const std::string& url);

  void Keep(const std::string& url, std::shared_ptr<ClientConnection> connection) {
    const size_t max_idle = std::max(kMaxIdleConnections, options.max_connections);
    if (loop->finishing() || closed || idle.size() >= max_idle) {
      connection->Close();
      return;
    }
    idle.emplace_front(url, Idle{std::move(connection), SystemClock().Now()});
    if (idle.size() == 1) ScheduleSweep();
  }

  void ScheduleSweep() {
    sweep_timer.After(kIdleConnection, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Sweep();
    });
  }
  void Sweep() {
    const TimePoint limit = SystemClock().Now() - kIdleConnection;
    std::erase_if(idle, [&](auto& one) {
      const bool old = one.second.since <= limit;
      if (old) one.second.connection->Close();
      return old;
    });
    std::erase_if(hosts, [](const auto& one) { return one.second.active == 0; });
    if (!idle.empty()) ScheduleSweep();
  }
  void CloseIdle() {
    closed = true;
    sweep_timer.Cancel();
    for (auto& one : std::exchange(idle, {})) one.second.connection->Close();
  }

  const std::shared_ptr<IoLoop> loop;
  const Options options;
  std::list<std::pair<std::string, Idle>> idle;  // By URL, most recently used first.
  std::map<std::string, Host> hosts;  // By URL. A host with a queue has an active request.
  Timer sweep_timer;
  bool closed = false;
};

class Client::PendingCall final : public Closable,
                                  public std::enable_shared_from_this<PendingCall> {
 public:
  PendingCall(std::shared_ptr<State> state, Url url, Call call, Done done)
      : state_(std::move(state)),
        url_(std::move(url)),
        call_(std::move(call)),
        done_(std::move(done)) {}

  void Enqueue() {
    host_ = &state_->hosts.try_emplace(url_.text, state_->loop.get()).first->second;
    enqueued_at_ = SystemClock().Now();
    position_ = host_->queue.insert(host_->queue.end(), shared_from_this());
    state_->Dispatch(url_.text);
  }
  TimePoint enqueued_at() const { return enqueued_at_; }

  void Start() {
    const size_t busy = host_ == nullptr ? 0 : host_->active;
    const size_t skip = call_.spare_connections - std::min(call_.spare_connections, busy);
    if (position_) {
      LeaveQueue();
      ++host_->active;
    }
    if (call_.may_repeat) connection_ = state_->TakeIdle(url_.text, skip);
    kept_ = connection_ != nullptr;
    if (kept_) {
      Write();
    } else {
      Connect();
    }
  }
  void Close() override {
    closed_ = true;
    if (connection_ != nullptr) connection_->Close();
    if (position_) FailQueued(absl::CancelledError("request canceled"));
  }

 private:
  void LeaveQueue() { host_->queue.erase(*std::exchange(position_, std::nullopt)); }

  void FailQueued(const Status& status) {
    state_->loop->Post(
        [self = shared_from_this(), status] { std::exchange(self->done_, nullptr)(status); });
    LeaveQueue();
  }

  void Connect() {
    if (host_ != nullptr) ++host_->dialing;
    DialOptions dial = state_->options.dial;
    dial.remote_address = call_.remote_address;
    connection_ = ClientConnection::New(state_->loop.get(), dial);
    connection_->Connect(
        url_, state_->options.dial_timeout,
        [self = shared_from_this()](const Status& status) { self->OnConnect(status); });
  }

  void OnConnect(const Status& status) {
    if (host_ != nullptr) {
      // The URL is unreachable, so the queued requests fail too and can try another URL in time.
      const bool unreachable = !status.ok() && !closed_ && host_->active == host_->dialing;
      while (unreachable && !host_->queue.empty()) host_->queue.front()->FailQueued(status);
      --host_->dialing;
    }
    if (!status.ok()) return Fail(status);
    Write();
    if (host_ != nullptr) state_->Dispatch(url_.text);
  }

  void Write() {
    if (call_.sent != nullptr) *call_.sent = true;
    connection_->Send(call_.request, state_->options.io_timeout,
                      [self = shared_from_this()](const Status& status) {
                        status.ok() ? self->ReadHead() : self->FailBeforeResponse(status);
                      });
  }

  void ReadHead() {
    connection_->ReadHead(call_.response_timeout,
                          [self = shared_from_this()](const Status& status) {
                            status.ok() ? self->OnHead() : self->FailBeforeResponse(status);
                          });
  }

  void OnHead() {
    reply_.status = connection_->status();
    reply_.headers = connection_->headers();
    ReadBody();
  }

  void ReadBody() {
    connection_->ReadSome(state_->options.io_timeout,
                          [self = shared_from_this()](const StatusOr<std::string_view>& chunk) {
                            self->OnChunk(chunk);
                          });
  }

  void OnChunk(const StatusOr<std::string_view>& chunk) {
    if (!chunk.ok()) {
      Fail(chunk.status());
    } else if (reply_.body.size() + chunk->size() > call_.max_body_bytes) {
      Fail(absl::ResourceExhaustedError("response body is too large"));
    } else if (chunk->empty()) {
      if (connection_->reusable() && call_.remote_address.empty()) {
        state_->Keep(url_.text, std::move(connection_));
      } else {
        connection_->Close();
      }
      Complete(std::move(reply_));
    } else {
      reply_.body += *chunk;
      ReadBody();
    }
  }

  void FailBeforeResponse(const Status& status) {
    const bool stale = kept_ && !closed_ && status.code() == absl::StatusCode::kUnavailable;
    if (stale) {
      connection_->Close();
      kept_ = false;
      Connect();
    } else {
      Fail(status);
    }
  }

  void Fail(const Status& status) {
    connection_->Close();
    Complete(closed_ ? absl::CancelledError("request canceled") : status);
  }

  void Complete(StatusOr<Reply> result) {
    if (host_ != nullptr) {
      --host_->active;
      state_->Dispatch(url_.text);
    }
    std::exchange(done_, nullptr)(std::move(result));
  }

  const std::shared_ptr<State> state_;
  const Url url_;
  const Call call_;
  Done done_;
  std::shared_ptr<ClientConnection> connection_;
  bool kept_ = false;  // True if the connection came from the pool.
  bool closed_ = false;
  Reply reply_;
  Host* host_ = nullptr;  // Null for a request that bypasses the queue.
  std::optional<std::list<std::shared_ptr<PendingCall>>::iterator> position_;  // Set while queued.
  TimePoint enqueued_at_;
};

void Client::State::Dispatch(const std::string& url) {
  const auto found = hosts.find(url);
  if (found == hosts.end()) return;
  Host& host = found->second;
  while (!host.queue.empty()) {
    const std::shared_ptr<PendingCall> next = host.queue.front();
    if (!HasIdle(url)) {
      if (host.active >= options.max_connections || host.dialing >= kBaseConnections) return;
      const Duration delay = next->enqueued_at() + kGrowthDelay - SystemClock().Now();
      if (host.active >= kBaseConnections && delay > Duration::zero()) {
        return host.growth_timer.After(delay, [weak = weak_from_this(), url] {
          if (const auto self = weak.lock()) self->Dispatch(url);
        });
      }
    }
    next->Start();
  }
}

Client::Client(std::shared_ptr<IoLoop> loop, Options options)
    : state_(std::make_shared<State>(std::move(loop), std::move(options))) {}

Client::~Client() { state_->CloseIdle(); }

std::weak_ptr<Closable> Client::Send(const Url& url, Call call, Done done) {
  if (!call.remote_address.empty()) call.may_repeat = false;
  const bool queued = state_->options.max_connections > 0 && call.may_repeat;
  auto pending = std::make_shared<PendingCall>(state_, url, std::move(call), std::move(done));
  queued ? pending->Enqueue() : pending->Start();
  return pending;
}

}  // namespace kvorum::http
