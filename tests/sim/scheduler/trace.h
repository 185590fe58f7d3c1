#pragma once
// Trace keeps the last events of a run as text, and a hash of all of them. Two runs with the same
// hash have made the same decisions at the same times.
//
// It holds no pointer, so it can be placed in shared memory and read after its process has crashed.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace kvorum::sim {

class Trace {
 public:
  static constexpr size_t kLines = 100;
  static constexpr size_t kLineBytes = 200;  // Longer lines are hashed whole but kept truncated.

  // If `print` is true, every line is also written to stdout.
  explicit Trace(bool print = false) : print_(print) {}

  void Add(Duration time, std::string_view process, std::string_view text);
  // These change only the hash. They are for events that are too frequent to read.
  void Mix(uint64_t value);
  void Mix(std::string_view bytes);

  uint64_t hash() const { return hash_; }
  // Returns the last kLines lines, oldest first.
  std::string Tail() const;

 private:
  struct Line {
    Duration time{0};
    size_t size = 0;
    std::array<char, kLineBytes> text = {};
  };

  bool print_;
  uint64_t hash_ = 0;
  uint64_t added_ = 0;
  std::array<Line, kLines> lines_ = {};
};

// Formats a time or a duration as seconds, such as "12.000345s".
std::string FormatSeconds(Duration time);

}  // namespace kvorum::sim
