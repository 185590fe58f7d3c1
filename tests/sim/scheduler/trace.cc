#include "tests/sim/scheduler/trace.h"

#include <algorithm>
#include <cstdio>

#include "base/crc32c.h"
#include "base/strings.h"

namespace kvorum::sim {

void Trace::Add(Duration time, std::string_view process, std::string_view text) {
  const std::string whole = StrCat(process, ": ", text);
  Mix(static_cast<uint64_t>(time.count()));
  Mix(whole);
  if (print_) std::puts(StrCat(FormatSeconds(time), " ", whole).c_str());
  Line& line = lines_[added_++ % kLines];
  line.time = time;
  line.size = whole.copy(line.text.data(), kLineBytes);
}

void Trace::Mix(uint64_t value) {
  constexpr uint64_t kOddMultiplier = 0x9e3779b97f4a7c15;
  hash_ = (hash_ + value + 1) * kOddMultiplier;
  hash_ ^= hash_ >> 32;
}

void Trace::Mix(std::string_view bytes) { Mix(uint64_t{Crc32c(0, bytes)}); }

std::string Trace::Tail() const {
  std::string text;
  for (uint64_t i = added_ - std::min<uint64_t>(added_, kLines); i < added_; ++i) {
    const Line& line = lines_[i % kLines];
    StrAppend(&text, FormatSeconds(line.time), " ", std::string_view(line.text.data(), line.size),
              "\n");
  }
  return text;
}

std::string FormatSeconds(Duration time) {
  const int64_t micros = time / std::chrono::microseconds(1);
  return StrCat(micros / 1'000'000, ".", absl::Dec(micros % 1'000'000, absl::kZeroPad6), "s");
}

}  // namespace kvorum::sim
