#pragma once
// Shows the progress of a long command on one terminal line, which is redrawn and finally erased.
// It prints nothing during the first second, or if stderr is not a terminal.

#include <cstdint>
#include <memory>
#include <string>

#include "base/files/env.h"
#include "cmd/cli/command.h"

namespace kvorum::cli {

// Not thread-safe. `context` must outlive this object.
class Progress {
 public:
  // Shows a percentage of `total`, as in "restoring: 41 %". If `total` is 0, shows the elapsed
  // time, as in "restoring: 12 s".
  Progress(const CommandContext& context, std::string what, uint64_t total);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void Add(uint64_t done);
  // Erases the line until a later Add, so that other output can be printed.
  void Hide();

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(200);
  static constexpr Duration kQuietBefore = std::chrono::seconds(1);

  std::string Text(TimePoint now) const;

  const CommandContext& context_;
  const std::string what_;
  const uint64_t total_;
  uint64_t done_ = 0;
  const TimePoint began_;
  TimePoint next_;
  bool shown_ = false;
};

// Returns a read-only view of `file` that adds each byte read to `progress`. Both arguments must
// outlive the view.
std::unique_ptr<File> WatchReads(File& file, Progress& progress);

}  // namespace kvorum::cli
