#include "features/audit/log_stream.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <climits>
#include <string>
#include <utility>

#include "base/log/shared_stream.h"
#include "base/threads/cond_var.h"
#include "base/threads/start_thread.h"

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

struct LogStream::Shared {
  explicit Shared(int descriptor) : fd(descriptor) {}

  void Run() {
    for (;;) {
      std::string batch;
      {
        absl::MutexLock lock(&mutex);
        while (!busy && !closed) changed.Wait(mutex);
        if (!busy) return;
        batch = std::exchange(lines, {});
      }
      const Status status = Write(batch);
      absl::MutexLock lock(&mutex);
      result = status;
      busy = false;
      changed.SignalAll();
    }
  }

  Status Write(std::string_view batch) {
    // A full disk under a redirected stream can leave a partial line.
    if (failed) RETURN_IF_ERROR(log::WriteWholeLines(fd, "\n"));
    failed = true;
    while (!batch.empty() && !abandoned) {
      const std::string_view chunk = AtomicChunk(batch);
      RETURN_IF_ERROR(log::WriteWholeLines(fd, chunk));
      batch.remove_prefix(chunk.size());
    }
    failed = false;
    return absl::OkStatus();
  }

  const int fd;
  bool failed = false;                  // Accessed only by the thread.
  std::atomic<bool> abandoned = false;  // Set if Append no longer waits for the current batch.

  absl::Mutex mutex;
  CondVar changed;
  std::string lines ABSL_GUARDED_BY(mutex);
  Status result ABSL_GUARDED_BY(mutex);
  bool busy ABSL_GUARDED_BY(mutex) = false;
  bool closed ABSL_GUARDED_BY(mutex) = false;
};

LogStream::LogStream(int fd, Duration timeout)
    : shared_(std::make_shared<Shared>(fd)), timeout_(timeout) {}

LogStream::~LogStream() {
  Shared& shared = *shared_;
  absl::MutexLock lock(&shared.mutex);
  shared.closed = true;
  shared.changed.SignalAll();
}

Status LogStream::Append(std::string_view lines) {
  if (!started_) {
    ASSIGN_OR_RETURN(std::thread thread,
                     StartThread("audit-stream", [state = shared_] { state->Run(); }));
    thread.detach();
    started_ = true;
  }
  Shared& shared = *shared_;
  absl::MutexLock lock(&shared.mutex);
  if (shared.busy) return ReaderIsBlocked();
  shared.lines = lines;
  shared.abandoned = false;
  shared.busy = true;
  shared.changed.SignalAll();
  const TimePoint deadline = SystemClock().Now() + timeout_;
  while (shared.busy && shared.changed.WaitUntil(shared.mutex, deadline)) {
  }
  if (!shared.busy) return shared.result;
  shared.abandoned = true;
  return ReaderIsBlocked();
}

}  // namespace kvorum::audit
