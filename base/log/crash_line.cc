#include "base/log/crash_line.h"

#include <absl/debugging/symbolize.h>
#include <absl/time/civil_time.h>

#include <charconv>
#include <csignal>
#include <cstdlib>

#include "base/clock.h"

namespace kvorum::log {
namespace {

constexpr std::string_view kCrashCaller = "base/log/crash_handler.cc";
constexpr std::string_view kCrashMessage = "received a fatal signal";
constexpr size_t kReasonBytesMax = 2048;
constexpr size_t kSymbolBytesMax = 256;

// glibc has sigabbrev_np only since version 2.32.
std::string_view CrashSignalName(int number) {
  switch (number) {
    case SIGSEGV:
      return "SEGV";
    case SIGBUS:
      return "BUS";
    case SIGABRT:
      return "ABRT";
    case SIGILL:
      return "ILL";
    case SIGFPE:
      return "FPE";
    default:
      return "?";
  }
}

class CrashFormatter {
 public:
  CrashFormatter(LineFormat format, std::span<char> buffer)
      : json_(format == LineFormat::kJson), buffer_(buffer) {}

  std::string_view Format(const Crash& crash) {
    Add(json_ ? R"({"level":"fatal","ts":")" : "");
    AddTime(crash.utc_offset_seconds);
    Add(json_ ? R"(","caller":")" : "\tfatal\t");
    Add(kCrashCaller);
    Add(json_ ? R"(","msg":")" : "\t");
    Add(kCrashMessage);
    Add(json_ ? R"(","signal":"SIG)" : "\t{\"signal\": \"SIG");
    Add(CrashSignalName(crash.signal));
    if (crash.has_fault_address) {
      NextField("fault-address");
      AddAddress(crash.fault_address);
    }
    if (!crash.reason.empty()) {
      NextField("reason");
      AddEscaped(crash.reason.substr(0, kReasonBytesMax));
    }
    NextField("thread");
    AddEscaped(crash.thread);
    NextField("kvorum-version");
    AddEscaped(crash.version);
    Add(json_ ? R"(","stacktrace":")" : "\"}\n");
    AddFrames(crash.frames);
    Add(json_ ? "\"}\n" : "\n");
    return {buffer_.data(), size_};
  }

 private:
  void Add(std::string_view text) {
    size_ += text.copy(buffer_.data() + size_, buffer_.size() - size_);
  }

  // Bytes outside printable ASCII become '?', which keeps the JSON valid for any input.
  void AddEscaped(std::string_view text) {
    for (const char& c : text) {
      if (c == '"' || c == '\\') Add("\\");
      Add(c >= ' ' && c <= '~' ? std::string_view(&c, 1) : "?");
    }
  }

  void AddNumber(std::string_view prefix, uint64_t value, ptrdiff_t width, int base = 10) {
    Add(prefix);
    char digits[20];
    const char* const end = std::to_chars(digits, std::end(digits), value, base).ptr;
    for (ptrdiff_t i = end - digits; i < width; ++i) Add("0");
    Add({digits, end});
  }

  void AddAddress(const void* address) {
    AddNumber("0x", reinterpret_cast<uintptr_t>(address), 1, 16);
  }

  // Closes the value of the previous field and opens the value of the field `key`.
  void NextField(std::string_view key) {
    Add(json_ ? "\",\"" : "\", \"");
    Add(key);
    Add(json_ ? "\":\"" : "\": \"");
  }

  void AddTime(int64_t utc_offset_seconds) {
    const int64_t micros =
        SystemClock().WallNow().time_since_epoch() / std::chrono::microseconds(1);
    const absl::CivilSecond local =
        absl::CivilSecond(1970) + micros / 1'000'000 + utc_offset_seconds;
    AddNumber("", local.year(), 4);
    AddNumber("-", local.month(), 2);
    AddNumber("-", local.day(), 2);
    AddNumber("T", local.hour(), 2);
    AddNumber(":", local.minute(), 2);
    AddNumber(":", local.second(), 2);
    AddNumber(".", micros % 1'000'000, 6);
    if (utc_offset_seconds == 0) return Add("Z");
    const int64_t minutes = std::abs(utc_offset_seconds) / 60;
    AddNumber(utc_offset_seconds > 0 ? "+" : "-", minutes / 60 * 100 + minutes % 60, 4);
  }

  void AddFrames(std::span<void* const> frames) {
    constexpr size_t kFrameBytesMax = 2 * kSymbolBytesMax + 32;  // Includes the end of the entry.
    for (size_t i = 0; i < frames.size() && buffer_.size() - size_ >= kFrameBytesMax; ++i) {
      if (i > 0) Add(json_ ? "\\n" : "\n");
      // A return address may already belong to the next function.
      const char* const instruction = static_cast<const char*>(frames[i]) - (i > 0 ? 1 : 0);
      char symbol[kSymbolBytesMax];
      AddEscaped(absl::Symbolize(instruction, symbol, sizeof(symbol)) ? symbol : "?");
      Add(" ");
      AddAddress(frames[i]);
    }
  }

  const bool json_;
  const std::span<char> buffer_;
  size_t size_ = 0;
};

}  // namespace

std::string_view FormatCrash(LineFormat format, const Crash& crash,
                             std::span<char, kCrashLineBytes> buffer) {
  return CrashFormatter(format, buffer).Format(crash);
}

}  // namespace kvorum::log
