#include "base/log.h"

#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/crash_handler.h"
#include "base/crash_line.h"
#include "base/log_buffer.h"
#include "base/log_format.h"
#include "base/log_journal.h"
#include "base/log_rotation.h"
#include "base/log_sampler.h"
#include "base/log_setup.h"
#include "base/log_sink.h"
#include "base/stack_trace.h"
#include "base/strings.h"

namespace kvorum::log {

std::atomic<int> g_level{static_cast<int>(Level::kInfo)};

namespace {

constexpr Duration kFlushPatience = std::chrono::seconds(1);

struct Logger {
  LineFormat format = LineFormat::kJson;
  std::vector<std::unique_ptr<Sink>> sinks;
};

// CurrentLogger() takes a lock, so the crash handler uses this pointer. Null until the first setup.
std::atomic<const Logger*> crash_logger = nullptr;

// One frame a line, innermost first, without the logger's own.
std::string StackTrace() {
  constexpr size_t kFramesMax = 16;
  void* frames[kFramesMax];
  std::string text;
  for (void* const frame : CaptureStack(frames)) {
    StrAppend(&text, text.empty() ? "" : "\n", DescribeFrame(frame));
  }
  return text;
}

StatusOr<std::unique_ptr<Sink>> OpenSink(const std::string& output,
                                         const std::optional<Rotation>& rotation) {
  if (output == "stderr" || output == "default") return NewStreamSink(STDERR_FILENO);
  if (output == "stdout") return NewStreamSink(STDOUT_FILENO);
  if (output == kJournalOutput) return OpenJournalSink();
  StatusOr<std::unique_ptr<Sink>> file =
      rotation ? OpenRotatingSink(output, *rotation) : OpenFileSink(output);
  if (file.ok()) return file;
  return WithContext(file.status(), StrCat("open sink \"", output, "\""));
}

// Both live as long as the process: destructors of statics may log.
std::atomic<std::shared_ptr<const Logger>>& CurrentLogger() {
  static auto* const current = [] {
    auto logger = std::make_shared<Logger>();
    logger->sinks.push_back(NewStreamSink(STDERR_FILENO));
    return new std::atomic<std::shared_ptr<const Logger>>(std::move(logger));
  }();
  return *current;
}
Sampler& CurrentSampler() {
  static auto* const sampler = new Sampler;
  return *sampler;
}

// Threads started meanwhile take no signal: those are for the threads that the process chooses.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    sigfillset(&all);
    // A fault with its signal blocked would bypass the crash handler.
    for (const int number : kCrashSignals) sigdelset(&all, number);
    pthread_sigmask(SIG_SETMASK, &all, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_;
};

Status Replace(const Setup& setup, bool buffered) {
  const SignalsBlocked signals_blocked;
  auto logger = std::make_shared<Logger>();
  logger->format = setup.format;
  for (const std::string& output : setup.outputs) {
    ASSIGN_OR_RETURN(std::unique_ptr<Sink> sink, OpenSink(output, setup.rotation));
    if (buffered) {
      ASSIGN_OR_RETURN(sink, Buffer::Start(std::move(sink), setup.format));
    }
    // Streams come first, so that a file on a hung disk cannot keep a crash report from them.
    const bool is_stream = output == "stderr" || output == "stdout";
    logger->sinks.insert(is_stream ? logger->sinks.begin() : logger->sinks.end(), std::move(sink));
  }
  Flush();  // both may write to the same place
  crash_logger.store(logger.get());
  CurrentLogger().store(std::move(logger));
  g_level.store(static_cast<int>(setup.level), std::memory_order_relaxed);
  return absl::OkStatus();
}

}  // namespace

Status Configure(const Options& options) {
  return Replace({.level = options.level, .outputs = options.outputs}, /*buffered=*/false);
}

Status Install(const Setup& setup) {
  [[maybe_unused]] static const int at_exit = std::atexit(Flush);
  return Replace(setup, /*buffered=*/true);
}

void Flush() {
  const TimePoint deadline = SystemClock().Now() + kFlushPatience;
  for (const auto& sink : CurrentLogger().load()->sinks) sink->Flush(deadline);
}

void WriteCrash(const Crash& crash) {
  static char buffer[kCrashLineBytes];
  const Logger* const logger = crash_logger.load();
  if (logger == nullptr) {
    return WriteCrashLineTo(STDERR_FILENO, FormatCrash(LineFormat::kJson, crash, buffer));
  }
  const std::string_view text = FormatCrash(logger->format, crash, buffer);
  for (const auto& sink : logger->sinks) sink->WriteCrashLine(text);
}

void Write(Level level, std::string_view msg, Fields fields, const Location& where) {
  WriteNamed("", level, msg, fields, where);
}

void WriteNamed(std::string_view name, Level level, std::string_view msg, Fields fields,
                const Location& where) {
  if (!CurrentSampler().Admit(static_cast<int>(level), msg, SystemClock().Now())) return;
  const WallTime now = SystemClock().WallNow();
  const std::shared_ptr<const Logger> logger = CurrentLogger().load();
  Line line = {.level = level, .caller = Caller(where.file, where.line)};
  line.text =
      FormatEntry(logger->format, {.level = level,
                                   .time = now,
                                   .logger = name,
                                   .caller = line.caller,
                                   .msg = msg,
                                   .fields = fields,
                                   .stack = level >= Level::kError ? StackTrace() : std::string()});
  for (const auto& sink : logger->sinks) WriteOrReport(*sink, line);
  if (level >= Level::kDpanic) Flush();
}

}  // namespace kvorum::log
