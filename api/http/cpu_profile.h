#pragma once
// CpuProfile records a CPU profile of all threads between Begin and End. libprofiler samples the
// running stack 100 times per second of CPU time. Its output ends with the process's memory map,
// and pprof_file.h resolves the symbols.
//
// Two hazards of the library are avoided here. Its unwinder takes a dynamic linker lock in a signal
// handler and could deadlock, so it is replaced. It aborts on a full disk, so its output file is in
// memory.
//
// Call Begin, End and the destructor on one thread that does little else. The library frees memory
// while it holds a lock that its signal handlers wait for, and those may have interrupted the
// allocator. A thread whose allocator cache is not full frees memory without an allocator lock.
//
// Sanitizer builds have no profiling, because sanitizers delay signals (cpu_profile_missing.cc).

#include <cstdint>
#include <memory>
#include <string>

#include "base/status.h"

namespace kvorum::api {

class CpuProfile {
 public:
  static bool Available();
  // Returns true if a profile is being recorded.
  static bool Running();
  // Starts profiling. Returns Unavailable ("cpu profiling already in use") if a profile is running.
  static StatusOr<std::unique_ptr<CpuProfile>> Begin();
  ~CpuProfile();
  CpuProfile(const CpuProfile&) = delete;
  CpuProfile& operator=(const CpuProfile&) = delete;

  // Returns the size of the data recorded so far.
  uint64_t size_bytes() const;
  // Stops profiling and returns the data in libprofiler's format.
  StatusOr<std::string> End();

 private:
  explicit CpuProfile(int file);

  const int file_;
  const std::string path_;  // of file_
  bool running_ = false;
};

}  // namespace kvorum::api
