#pragma once
// Captures the server log that a test produces.

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <string_view>
#include <thread>

namespace kvorum {

// Returns the log lines written while `work` runs. Server threads may log after the client has seen
// the result, so this waits up to 10 s for the lines to contain `awaited`.
inline std::string LogOf(const std::function<void()>& work, std::string_view awaited = "") {
  testing::internal::CaptureStderr();
  work();
  const auto written = [] {
    std::ifstream file("/proc/self/fd/2");  // Reads the capture file from its start.
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (written().find(awaited) == std::string::npos &&
         std::chrono::steady_clock::now() < deadline) {
    std::this_thread::yield();
  }
  return testing::internal::GetCapturedStderr();
}

}  // namespace kvorum
