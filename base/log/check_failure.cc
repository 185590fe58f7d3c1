// Reports a failed CHECK. This file is in log/ because check.h lies below logging, which uses it.

#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/clock.h"
#include "base/log/crash_handler.h"
#include "base/log/log.h"
#include "base/log/log_descriptor.h"
#include "base/log/log_setup.h"
#include "base/stack_trace.h"
#include "base/strings.h"

namespace kvorum::check_internal {
namespace {

// Limits the wait for a blocked stderr, because the other threads keep running until the abort.
constexpr Duration kWaitTimeout = std::chrono::seconds(1);

void WriteStack(TimePoint deadline) {
  constexpr size_t kFramesMax = 64;
  void* frames[kFramesMax];
  for (void* const frame : CaptureStack(frames)) {
    log::WriteToStderrBefore(deadline, StrCat("    @ ", DescribeFrame(frame), "\n"));
  }
}

}  // namespace

Failure::Failure(const char* file, int line, const char* condition) : file_(file), line_(line) {
  stream_ << "CHECK failed: " << condition << " ";
}

Failure::~Failure() {
  std::string msg = stream_.str();
  while (msg.ends_with(' ')) msg.pop_back();
  log::Flush();  // Writes the earlier log lines first.
  const TimePoint deadline = SystemClock().Now() + kWaitTimeout;
  log::WriteToStderrBefore(
      deadline, log::Format(log::Level::kFatal, SystemClock().WallNow(),
                            log::Caller(file_, static_cast<uint_least32_t>(line_)), msg, {}) +
                    "\n");
  WriteStack(deadline);
  AbortWithReason(msg.c_str());
}

}  // namespace kvorum::check_internal
