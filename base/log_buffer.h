#pragma once
// A buffer between the threads that log and an output that may stop taking lines: a pipe that
// nobody reads, a file on a disk that hangs. A thread of its own writes them.
//
//   1. Write never waits for the output. A line for which there is no room is dropped and counted,
//      here and in the metric kvorum_log_lines_dropped_total.
//   2. Lines keep their order. Where some are missing, a line says how many, as soon as the output
//      takes it.
//   3. At most twice `capacity` is held: what is being written, and what waits.
//
// spdlog's asynchronous logger counts lines, not bytes, cannot say when they are written, and waits
// without end for its thread.

#include <cstdint>
#include <memory>

#include "base/log_format.h"
#include "base/log_sink.h"

namespace kvorum::log {

class Buffer final : public Sink {
 public:
  static constexpr int64_t kCapacityBytes = 1 << 20;

  // ResourceExhausted if there is no room for a thread. `format`: of the lines about dropped ones.
  static StatusOr<std::unique_ptr<Buffer>> Start(std::unique_ptr<Sink> output, LineFormat format,
                                                 int64_t capacity = kCapacityBytes);
  // Returns at once. Buffered lines are still written, then the output is closed.
  ~Buffer() override;

  // OK, also if the line is dropped.
  Status Write(const Line& line) override;
  // Waits until what was written so far has left the buffer; false if it has not by `deadline`.
  bool Flush(TimePoint deadline) override;
  // Waits up to a second for the buffered lines, then writes directly to the output.
  void WriteCrashLine(std::string_view text) override;

 private:
  struct Shared;
  explicit Buffer(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}

  const std::shared_ptr<Shared> shared_;  // with the thread, which may outlive this
};

}  // namespace kvorum::log
