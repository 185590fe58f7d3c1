#include "server/backup/store/blocking_client.h"

#include <optional>
#include <utility>

#include "base/go/go_duration.h"
#include "base/threads/start_thread.h"

namespace kvorum::server::backup {

StatusOr<std::unique_ptr<BlockingClient>> BlockingClient::New(Url url,
                                                              http::Client::Options options) {
  ASSIGN_OR_RETURN(const std::shared_ptr<http::IoLoop> loop, http::IoLoop::New());
  std::unique_ptr<BlockingClient> client(
      new BlockingClient(std::move(url), loop, std::move(options)));
  ASSIGN_OR_RETURN(client->thread_, StartThread("backup-s3", [loop] { loop->Run(); }));
  return client;
}

BlockingClient::BlockingClient(Url url, std::shared_ptr<http::IoLoop> loop,
                               http::Client::Options options)
    : url_(std::move(url)), loop_(std::move(loop)), client_(loop_, std::move(options)) {}

BlockingClient::~BlockingClient() {
  if (!thread_.joinable()) return;
  loop_->Finish();
  thread_.join();
}

StatusOr<http::Reply> BlockingClient::Send(http::Client::Call call, Duration timeout,
                                           bool is_cleanup) {
  struct Pending {
    std::weak_ptr<http::Closable> handle;        // Used only on the loop's thread.
    std::optional<StatusOr<http::Reply>> reply;  // Guarded by mutex_.
  };
  if (!is_cleanup) RETURN_IF_ERROR(Pause(Duration::zero()));
  const TimePoint deadline = SystemClock().Now() + timeout;
  const auto pending = std::make_shared<Pending>();
  loop_->Post([this, pending, call = std::move(call)] {
    pending->handle = client_.Send(url_, call, [this, pending](StatusOr<http::Reply> reply) {
      absl::MutexLock lock(&mutex_);
      pending->reply = std::move(reply);
      changed_.SignalAll();
    });
  });

  absl::MutexLock lock(&mutex_);
  while (!pending->reply && (is_cleanup || cancelled_.ok()) &&
         changed_.WaitUntil(mutex_, deadline)) {
  }
  if (pending->reply) return *std::move(pending->reply);
  loop_->Post([pending] {
    if (const auto handle = pending->handle.lock()) handle->Close();
  });
  RETURN_IF_ERROR(cancelled_);
  return absl::DeadlineExceededError("no complete response within " + FormatGoDuration(timeout));
}

Status BlockingClient::Pause(Duration delay) {
  const TimePoint deadline = SystemClock().Now() + delay;
  absl::MutexLock lock(&mutex_);
  while (cancelled_.ok() && changed_.WaitUntil(mutex_, deadline)) {
  }
  return cancelled_;
}

void BlockingClient::Cancel() {
  absl::MutexLock lock(&mutex_);
  cancelled_ = absl::CancelledError("the object store was cancelled");
  changed_.SignalAll();
}

}  // namespace kvorum::server::backup
