#pragma once
// Where log lines end up: a stream or a file here, a file that is rotated (log_rotation.h), the
// journal (log_journal.h). A buffer before one of them (log_buffer.h) is a sink as well.

#include <sys/types.h>

#include <memory>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/metrics.h"
#include "base/status.h"

namespace kvorum::log {

struct Line {
  Level level = Level::kInfo;
  std::string caller;  // "stages/raft_loop.cc:12"
  std::string text;    // with its end
};

// Thread-safe.
class Sink {
 public:
  virtual ~Sink() = default;
  // Returns when the kernel has the line, however long that takes.
  virtual Status Write(const Line& line) = 0;
  // For sinks that return earlier: waits until the kernel has what was written so far. False if it
  // has not by `deadline`.
  virtual bool Flush(TimePoint deadline) {
    (void)deadline;
    return true;
  }
  // Writes a fatal line from a signal handler. Async-signal-safe: takes no lock and allocates no
  // memory. Waits a bounded time for a pipe, but may block on a hung disk.
  virtual void WriteCrashLine(std::string_view text) { (void)text; }
};

// Writes a line or counts it as lost. Why it was lost is told on the standard error, at most once a
// second.
void WriteOrReport(Sink& sink, const Line& line);

// kvorum_log_lines_dropped_total: lines that an output did not take.
metrics::Counter& LinesDroppedTotal();

// STDERR_FILENO or STDOUT_FILENO.
std::unique_ptr<Sink> NewStreamSink(int fd);
// Appends; a new file gets 0666 & ~umask, and its folder is made.
StatusOr<std::unique_ptr<Sink>> OpenFileSink(const std::string& path);

// Opens a file to append to, with O_CREAT; the errors are Go's ("open /x: permission denied").
StatusOr<int> OpenLogFile(const std::string& path, mode_t permissions);

// All of `text`, also where the descriptor does not block. A pipe takes up to 4 KiB as one piece;
// so a line that is no longer is there as a whole or not at all, even if the process is killed.
Status WriteAll(int fd, std::string_view text);

// For words that must not be late to the end of the process: what the standard error takes before
// `deadline`, past every lock and buffer of the logger.
void WriteToStderrBefore(TimePoint deadline, std::string_view text);

// Implements Sink::WriteCrashLine for a file descriptor.
void WriteCrashLineTo(int fd, std::string_view text);

}  // namespace kvorum::log
