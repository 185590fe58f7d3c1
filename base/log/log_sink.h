#pragma once
// The spdlog sinks that write the server log. Streams and plain files are declared here; see also
// log_rotation.h, log_journal.h and log_buffer.h.
//
// spdlog's stock sinks are not used: its stream sinks ignore write errors, its systemd sink sends
// no PACKAGE field, and none of them can be written from a signal handler.

#include <spdlog/formatter.h>
#include <spdlog/sinks/base_sink.h>

#include <memory>
#include <mutex>
#include <source_location>
#include <string>
#include <string_view>

#include "base/log/log.h"
#include "base/log/log_format.h"
#include "base/metrics/metrics.h"
#include "base/status.h"

namespace kvorum::log {

// Formats each message as a line and writes it before log() returns, however long that takes.
// Write errors are counted and reported on standard error, and are never thrown. Thread-safe.
class Output : public spdlog::sinks::base_sink<std::mutex> {
 public:
  // Writes a fatal line from a signal handler. Async-signal-safe: takes no lock and allocates no
  // memory. Waits a bounded time for a pipe, but may block on a hung disk.
  virtual void WriteCrashLine(std::string_view line) = 0;

 protected:
  // Writes `line`, which is the formatted `message` and ends in a newline. Calls are serialized.
  virtual Status WriteLine(const spdlog::details::log_msg& message, std::string_view line) = 0;

 private:
  void sink_it_(const spdlog::details::log_msg& message) final;
  void flush_() final {}  // Nothing is buffered.
};

// Returns an output for STDERR_FILENO or STDOUT_FILENO.
std::unique_ptr<Output> NewStreamOutput(int fd);
// Returns an output that appends to a file. A new file gets mode 0666 & ~umask.
StatusOr<std::unique_ptr<Output>> OpenFileOutput(const std::string& path);

// Returns the formatter for messages whose payload came from FormatPayload(format, ...).
std::unique_ptr<spdlog::formatter> NewFormatter(LineFormat format);

// Returns a message stamped with the current time. It refers to `logger` and `payload` without
// copying them. Levels dpanic, panic and fatal all become spdlog's critical level.
spdlog::details::log_msg MakeMessage(std::string_view logger, Level level, std::string_view payload,
                                     std::source_location where = std::source_location::current());

// Counts a line that could not be written, and reports `cause` on standard error at most once a
// second.
void ReportLostLine(std::string_view cause);

// Returns the counter kvorum_log_lines_dropped_total.
metrics::Counter& LinesDroppedTotal();

}  // namespace kvorum::log
