#pragma once
// A non-blocking spdlog sink in front of an output that may block, such as a pipe that nobody reads
// or a file on a hung disk. A dedicated thread formats and writes the messages.
//
//   1. log() never waits for the output. A message that does not fit is dropped and counted in
//      kvorum_log_lines_dropped_total.
//   2. Lines keep their order. After a gap, a warning reports how many lines were dropped.
//   3. At most twice `capacity` bytes are held: one batch being written and one queued.
//
// spdlog's async_logger is not used because it bounds lines rather than bytes, cannot report when
// they have been written, and waits for its thread without a timeout.

#include <spdlog/sinks/sink.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "base/log/log_format.h"
#include "base/log/log_sink.h"

namespace kvorum::log {

class Buffer final : public spdlog::sinks::sink {
 public:
  static constexpr int64_t kCapacityBytes = 1 << 20;

  // Returns ResourceExhausted if the thread cannot be started. `format` is used for the warning
  // about dropped lines.
  static StatusOr<std::unique_ptr<Buffer>> Start(std::shared_ptr<Output> output, LineFormat format,
                                                 int64_t capacity = kCapacityBytes);
  // Returns immediately. The thread writes the remaining lines and then releases the output.
  ~Buffer() override;

  void log(const spdlog::details::log_msg& message) override { LogWithStack(message, {}); }
  // Like log(). The thread symbolizes `stack`, which reads the program's file, and appends it.
  void LogWithStack(const spdlog::details::log_msg& message, std::span<void* const> stack);
  // Does nothing, because it has no deadline and the thread writes without delay. See FlushBefore.
  void flush() override {}
  // These two configure the output.
  void set_pattern(const std::string& pattern) override;
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override;

  // Waits until all earlier messages are written. Returns false if `deadline` passes first.
  bool FlushBefore(TimePoint deadline);
  // Waits up to a second until all earlier messages are written. Async-signal-safe.
  void FlushAfterCrash() const;

 private:
  struct Shared;
  explicit Buffer(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}

  const std::shared_ptr<Shared> shared_;  // Shared with the thread, which may outlive this object.
};

}  // namespace kvorum::log
