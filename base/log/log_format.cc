#include "base/log/log_format.h"

#include <absl/strings/numbers.h>

#include <charconv>
#include <cmath>
#include <ctime>
#include <utility>

#include "base/go/escape_controls.h"
#include "base/go/go_duration.h"
#include "base/json_string.h"
#include "base/strings.h"
#include "base/url_credentials.h"

namespace kvorum::log {
namespace {

constexpr std::pair<Level, std::string_view> kLevelNames[] = {
    {Level::kDebug, "debug"}, {Level::kInfo, "info"},     {Level::kWarn, "warn"},
    {Level::kError, "error"}, {Level::kDpanic, "dpanic"}, {Level::kPanic, "panic"},
    {Level::kFatal, "fatal"}};

std::string_view LevelName(Level level) { return kLevelNames[static_cast<int>(level)].second; }

void AppendString(std::string* out, std::string_view text) {
  AppendJsonString(out, text, JsonDialect::kZap);
}

void AppendMaskedString(std::string* out, std::string_view text) {
  AppendString(out, MaskUrlCredentials(text));
}

void AppendDouble(std::string* out, double v) {
  if (std::isnan(v)) {
    out->append("\"NaN\"");
  } else if (std::isinf(v)) {
    out->append(v > 0 ? "\"+Inf\"" : "\"-Inf\"");
  } else {
    char digits[400];  // A double has up to 309 integer digits, or about 324 leading zeros.
    const auto end = std::to_chars(digits, digits + sizeof(digits), v, std::chars_format::fixed);
    out->append(digits, end.ptr);
  }
}

// The local date and time to the second, and the zone offset ("Z" or "+0200"). The conversion takes
// a process-wide lock in libc, so each thread caches its last result.
struct LocalSecond {
  int64_t unix_seconds = INT64_MIN;
  char date[32] = "";
  char zone[8] = "";
};

const LocalSecond& ToLocalSecond(int64_t unix_seconds) {
  thread_local LocalSecond cached;
  if (cached.unix_seconds == unix_seconds) return cached;
  const auto time = static_cast<time_t>(unix_seconds);
  tm local = {};
  localtime_r(&time, &local);
  strftime(cached.date, sizeof(cached.date), "%Y-%m-%dT%H:%M:%S", &local);
  if (local.tm_gmtoff == 0) {
    cached.zone[0] = 'Z';
    cached.zone[1] = '\0';
  } else {
    strftime(cached.zone, sizeof(cached.zone), "%z", &local);
  }
  cached.unix_seconds = unix_seconds;
  return cached;
}

void AppendTime(std::string* out, WallTime time) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(time - seconds);
  const LocalSecond& local = ToLocalSecond(seconds.time_since_epoch().count());
  StrAppend(out, local.date, ".", absl::Dec(micros.count(), absl::kZeroPad6), local.zone);
}

// The separators of an object or a list.
struct Punctuation {
  std::string_view comma;
  std::string_view colon;
};
constexpr Punctuation kDense = {",", ":"};
constexpr Punctuation kSpaced = {", ", ": "};

struct AppendValue {
  std::string* out;
  const Punctuation& punctuation;

  void operator()(bool v) const { out->append(v ? "true" : "false"); }
  void operator()(int64_t v) const { StrAppend(out, v); }
  void operator()(uint64_t v) const { StrAppend(out, v); }
  void operator()(double v) const { AppendDouble(out, v); }
  void operator()(std::string_view v) const { AppendMaskedString(out, v); }
  void operator()(Duration v) const { AppendString(out, FormatGoDuration(v)); }
  void operator()(WallTime v) const {
    out->push_back('"');
    AppendTime(out, v);
    out->push_back('"');
  }
  void operator()(const std::vector<std::string>& v) const {
    out->push_back('[');
    for (size_t i = 0; i < v.size(); ++i) {
      if (i > 0) out->append(punctuation.comma);
      AppendMaskedString(out, v[i]);
    }
    out->push_back(']');
  }
};

void AppendField(std::string* out, std::string_view key, const Value& value,
                 const Punctuation& punctuation = kDense) {
  if (out->back() != '{') out->append(punctuation.comma);
  AppendString(out, key);
  out->append(punctuation.colon);
  std::visit(AppendValue{out, punctuation}, value);
}

std::string FormatJsonLine(const LineHeader& header, std::string_view payload) {
  std::string line;
  line.reserve(payload.size() + 128);  // Enough for a typical header.
  line.push_back('{');
  AppendField(&line, "level", LevelName(header.level));
  AppendField(&line, "ts", header.time);
  if (!header.logger.empty()) AppendField(&line, "logger", header.logger);
  AppendField(&line, "caller", header.caller);
  StrAppend(&line, ",", payload, "}\n");
  return line;
}

std::string FormatConsoleLine(const LineHeader& header, std::string_view payload) {
  std::string line;
  AppendTime(&line, header.time);
  StrAppend(&line, "\t", LevelName(header.level), "\t");
  if (!header.logger.empty()) StrAppend(&line, header.logger, "\t");
  StrAppend(&line, header.caller, "\t", payload, "\n");
  return line;
}

}  // namespace

StatusOr<Level> ParseLevel(std::string_view name) {
  for (const auto& [level, text] : kLevelNames) {
    if (text == name) return level;
  }
  return absl::InvalidArgumentError(StrCat("unrecognized level: \"", name, "\""));
}

std::string FormatFields(Fields fields) {
  if (fields.size() == 0) return "";
  std::string text = "{";
  for (const Field& field : fields) AppendField(&text, field.key, field.value, kSpaced);
  text.push_back('}');
  return text;
}

std::string FormatPayload(LineFormat format, std::string_view msg, Fields fields) {
  std::string payload;
  if (format == LineFormat::kJson) {
    payload = "\"msg\":";
    AppendMaskedString(&payload, msg);
    for (const Field& field : fields) AppendField(&payload, field.key, field.value);
  } else {
    payload = EscapeControls(MaskUrlCredentials(msg));
    if (fields.size() > 0) StrAppend(&payload, "\t", FormatFields(fields));
  }
  return payload;
}

void AppendStack(LineFormat format, std::span<void* const> stack,
                 absl::FunctionRef<std::string(void*)> describe, std::string* payload) {
  if (stack.empty()) return;
  std::string lines;
  for (void* const frame : stack) StrAppend(&lines, "\n", describe(frame));
  if (format == LineFormat::kJson) {
    AppendField(payload, "stacktrace", std::string_view(lines).substr(1));
  } else {
    *payload += lines;
  }
}

std::string FormatLine(LineFormat format, const LineHeader& header, std::string_view payload) {
  return format == LineFormat::kJson ? FormatJsonLine(header, payload)
                                     : FormatConsoleLine(header, payload);
}

std::string Format(Level level, WallTime ts, std::string_view caller, std::string_view msg,
                   Fields fields, std::string_view logger) {
  std::string line =
      FormatJsonLine({.level = level, .time = ts, .logger = logger, .caller = caller},
                     FormatPayload(LineFormat::kJson, msg, fields));
  line.pop_back();
  return line;
}

std::string Caller(std::string_view file, uint_least32_t line) {
  const size_t name = file.rfind('/');
  if (name != std::string_view::npos && name > 0) {
    const size_t folder = file.rfind('/', name - 1);
    if (folder != std::string_view::npos) file.remove_prefix(folder + 1);
  }
  return StrCat(file, ":", line);
}

}  // namespace kvorum::log
