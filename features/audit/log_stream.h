#pragma once
// LogStream writes the audit log to standard output or standard error, for a container runtime or
// the journal to collect.
//
// A write to a stream can block for as long as its reader likes. The descriptor cannot be made
// non-blocking, because other processes share that setting. The writes therefore run on a thread of
// their own, for which Append waits a limited time and the destructor not at all. One thread at a
// time may call Append.

#include <memory>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/worker_pool.h"

namespace kvorum::audit {

class LogStream {
 public:
  // `fd` must stay open until the process exits, or until no write can be in progress.
  explicit LogStream(int fd, Duration timeout = std::chrono::seconds(5));

  // Writes whole lines. Fails if the reader has not accepted them within the timeout, and at once
  // while such a write is still blocked. After a failure, the first lines may have been written.
  Status Append(std::string_view lines);

 private:
  struct Batch;

  const int fd_;
  const Duration timeout_;
  std::shared_ptr<Batch> last_;  // Null before the first Append.
  WorkerPool thread_;
};

}  // namespace kvorum::audit
