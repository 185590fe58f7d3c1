#pragma once
// The log entry for a crash, in the formats of log_format.h. Both functions are async-signal-safe.

#include <cstdint>
#include <span>
#include <string_view>

#include "base/log/log_format.h"

namespace kvorum::log {

struct Crash {
  int signal = 0;
  const void* fault_address = nullptr;
  bool has_fault_address = false;
  std::string_view reason;  // May be empty.
  std::string_view thread;
  std::string_view version;
  int64_t utc_offset_seconds = 0;
  // The interrupted instruction, followed by return addresses.
  std::span<void* const> frames;
};

inline constexpr size_t kCrashLineBytes = 16 << 10;

// Returns the entry, with its newline, in `buffer`. Frames that do not fit are left out.
std::string_view FormatCrash(LineFormat format, const Crash& crash,
                             std::span<char, kCrashLineBytes> buffer);

// Writes the entry to the outputs of the current logger, in its format. Defined in log.cc. Only one
// thread may call this.
void WriteCrash(const Crash& crash);

}  // namespace kvorum::log
