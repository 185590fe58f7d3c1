#pragma once
// Structured logging in the format of zap, which etcd uses (client/pkg/logutil). Each line is a
// JSON object with level, ts, an optional logger, caller and msg, followed by the fields in the
// order given. Messages and field names that operators and test suites search for match etcd's.
//
//   LOG_INFO("saved snapshot to disk", {"snapshot-index", index.value()});
//
// Logging is thread-safe, and a disabled level costs one load and a branch. Lines are written
// synchronously until log::Install (log_setup.h) enables buffering. Repeated lines are sampled:
// after 100 lines with the same level and message in one second, only every 100th is written.

#include <atomic>
#include <initializer_list>
#include <source_location>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/strings.h"

namespace kvorum::log {

enum class Level { kDebug, kInfo, kWarn, kError, kDpanic, kPanic, kFatal };

// Parses "debug", "info", "warn", "error", "dpanic", "panic" or "fatal".
StatusOr<Level> ParseLevel(std::string_view name);

// A field's value. Durations print as Go prints them ("1.5s"), times like `ts`, string lists as
// JSON arrays.
using Value = std::variant<bool, int64_t, uint64_t, double, std::string_view, Duration, WallTime,
                           std::vector<std::string>>;
struct Field {
  // Accepts any type that Value can hold, and also integers of any width, durations of any unit,
  // const char*, and Status, whose message is logged.
  template <typename T>
  Field(std::string_view key, const T& value) : key(key), value(ToValue(value)) {}

  std::string_view key;
  Value value;

 private:
  template <typename T>
  static Value ToValue(const T& v) {
    if constexpr (std::is_same_v<T, bool> || std::is_same_v<T, WallTime> ||
                  std::is_same_v<T, std::vector<std::string>>) {
      return v;
    } else if constexpr (std::is_integral_v<T> && std::is_signed_v<T>) {
      return static_cast<int64_t>(v);
    } else if constexpr (std::is_integral_v<T>) {
      return static_cast<uint64_t>(v);
    } else if constexpr (std::is_floating_point_v<T>) {
      return static_cast<double>(v);
    } else if constexpr (std::is_convertible_v<T, Duration>) {
      return std::chrono::duration_cast<Duration>(v);
    } else if constexpr (std::is_same_v<T, Status>) {
      return ToStd(v.message());
    } else if constexpr (std::is_same_v<T, absl::string_view>) {
      return ToStd(v);
    } else {
      return std::string_view(v);
    }
  }
};
using Fields = std::initializer_list<Field>;

struct Options {
  Level level = Level::kInfo;
  // Each is "stderr", "stdout" or a file path. Files are appended to, and are created with mode
  // 0666 & ~umask.
  std::vector<std::string> outputs = {"stderr"};
};

// Replaces the process's logger. Before the first call, lines go to stderr at level info. If a file
// cannot be opened, returns an error and keeps the old logger.
Status Configure(const Options& options);

// Logs one line, with a `stacktrace` field at level error and above. Levels panic and fatal do not
// terminate the process; the caller must do that.
void Write(Level level, std::string_view msg, Fields fields,
           std::source_location where = std::source_location::current());
// Like Write, but adds a logger name, such as "raft", between ts and caller.
void WriteNamed(std::string_view logger, Level level, std::string_view msg, Fields fields,
                std::source_location where = std::source_location::current());

extern std::atomic<int> g_level;
inline bool Enabled(Level level) {
  return static_cast<int>(level) >= g_level.load(std::memory_order_relaxed);
}

// Returns the JSON line that Write would produce, without the newline and the stack trace. Tests
// and CHECK use it.
std::string Format(Level level, WallTime ts, std::string_view caller, std::string_view msg,
                   Fields fields, std::string_view logger = "");

// Returns the file's name with its innermost directory and the line, as in
// "stages/raft_loop.cc:12".
std::string Caller(std::string_view file, uint_least32_t line);

}  // namespace kvorum::log

#define KVORUM_LOG(level, msg, ...)                                                     \
  do {                                                                                  \
    if (::kvorum::log::Enabled(level)) ::kvorum::log::Write(level, msg, {__VA_ARGS__}); \
  } while (false)
// Fields follow the message as brace pairs: LOG_WARN("slow fdatasync", {"took", took}, {"n", 3}).
#define LOG_DEBUG(msg, ...) KVORUM_LOG(::kvorum::log::Level::kDebug, msg, __VA_ARGS__)
#define LOG_INFO(msg, ...) KVORUM_LOG(::kvorum::log::Level::kInfo, msg, __VA_ARGS__)
#define LOG_WARN(msg, ...) KVORUM_LOG(::kvorum::log::Level::kWarn, msg, __VA_ARGS__)
#define LOG_ERROR(msg, ...) KVORUM_LOG(::kvorum::log::Level::kError, msg, __VA_ARGS__)
