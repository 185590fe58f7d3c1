#include "features/audit/log_stream.h"

#include <atomic>
#include <climits>
#include <string>

#include "base/check.h"
#include "base/log/shared_stream.h"
#include "base/threads/notification.h"

namespace kvorum::audit {
namespace {

// Returns the first lines that a pipe accepts atomically, or else the first line alone.
std::string_view AtomicChunk(std::string_view lines) {
  size_t end = lines.rfind('\n', PIPE_BUF - 1);
  if (end == std::string_view::npos) end = lines.find('\n');
  return end == std::string_view::npos ? lines : lines.substr(0, end + 1);
}

Status ReaderIsBlocked() {
  return absl::UnavailableError("the reader of the output stream does not accept records");
}

}  // namespace

// Shared with the thread, which may outlive the LogStream.
struct LogStream::Batch {
  Status Write(int fd, std::string_view lines, bool after_failure) const {
    // A full disk under a redirected stream can leave a partial line.
    if (after_failure) RETURN_IF_ERROR(log::WriteWholeLines(fd, "\n"));
    while (!lines.empty() && !abandoned) {
      const std::string_view chunk = AtomicChunk(lines);
      RETURN_IF_ERROR(log::WriteWholeLines(fd, chunk));
      lines.remove_prefix(chunk.size());
    }
    return absl::OkStatus();
  }

  std::atomic<bool> abandoned = false;  // Set if Append no longer waits for this batch.
  Status result;                        // Valid after `done`.
  Notification done;
};

LogStream::LogStream(int fd, Duration timeout) : fd_(fd), timeout_(timeout) {
  thread_.Start(1, {.name = "audit-stream", .lifetime = WorkerPool::Lifetime::kDetached});
}

Status LogStream::Append(std::string_view lines) {
  RETURN_IF_ERROR(thread_.EnsureThread());
  if (last_ != nullptr && !last_->done.WaitFor(Duration::zero())) return ReaderIsBlocked();
  const bool after_failure = last_ != nullptr && !last_->result.ok();
  last_ = std::make_shared<Batch>();
  const bool queued =
      thread_.Run([batch = last_, fd = fd_, copy = std::string(lines), after_failure] {
        batch->result = batch->Write(fd, copy, after_failure);
        batch->done.Notify();
      });
  CHECK(queued);
  if (last_->done.WaitFor(timeout_)) return last_->result;
  last_->abandoned = true;
  return ReaderIsBlocked();
}

}  // namespace kvorum::audit
