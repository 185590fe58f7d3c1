#include "base/log/log.h"

#include <spdlog/logger.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/log/crash_handler.h"
#include "base/log/crash_line.h"
#include "base/log/log_buffer.h"
#include "base/log/log_descriptor.h"
#include "base/log/log_format.h"
#include "base/log/log_journal.h"
#include "base/log/log_rotation.h"
#include "base/log/log_sampler.h"
#include "base/log/log_setup.h"
#include "base/log/log_sink.h"
#include "base/stack_trace.h"
#include "base/strings.h"

namespace kvorum::log {

std::atomic<int> g_level{static_cast<int>(Level::kInfo)};

namespace {

constexpr Duration kFlushTimeout = std::chrono::seconds(1);

// The process's synchronous spdlog logger. Its sinks are outputs, or buffers in front of outputs.
class Logger final : public spdlog::logger {
 public:
  Logger(LineFormat format, bool buffered)
      : spdlog::logger(""), format_(format), buffered_(buffered) {
    set_level(spdlog::level::trace);  // The LOG_* macros have already checked the level.
    set_error_handler([](const std::string& cause) { ReportLostLine(cause); });
  }

  LineFormat format() const { return format_; }

  // Adds an output. Must not be called once the logger is shared.
  Status Add(std::shared_ptr<Output> output) {
    output->set_formatter(NewFormatter(format_));
    std::shared_ptr<Buffer> buffer;
    if (buffered_) {
      ASSIGN_OR_RETURN(buffer, Buffer::Start(output, format_));
    }
    sinks().push_back(buffered_ ? spdlog::sink_ptr(buffer) : output);
    destinations_.push_back({std::move(output), std::move(buffer)});
    return absl::OkStatus();
  }

  // Unlike log(), this accepts a logger name, so that one logger serves all names.
  void Write(std::string_view name, Level level, std::string payload, std::span<void* const> stack,
             std::source_location where) {
    // The caller of a fatal line waits anyway, and its symbols must not depend on a timeout.
    if (buffered_ && level == Level::kError) {
      const spdlog::details::log_msg message = MakeMessage(name, level, payload, where);
      for (const auto& [output, buffer] : destinations_) buffer->LogWithStack(message, stack);
      return;
    }
    AppendStack(format_, stack, DescribeFrame, &payload);
    sink_it_(MakeMessage(name, level, payload, where));
  }

  void FlushBefore(TimePoint deadline) const {
    for (const auto& [output, buffer] : destinations_) {
      if (buffer != nullptr) buffer->FlushBefore(deadline);
    }
  }

  // Async-signal-safe.
  void WriteCrashLine(std::string_view line) const {
    for (const auto& [output, buffer] : destinations_) {
      if (buffer != nullptr) buffer->FlushAfterCrash();
      output->WriteCrashLine(line);
    }
  }

 private:
  struct Destination {
    std::shared_ptr<Output> output;
    std::shared_ptr<Buffer> buffer;  // Null if the output is unbuffered.
  };

  const LineFormat format_;
  const bool buffered_;
  std::vector<Destination> destinations_;
};

// CurrentLogger() takes a lock, so the crash handler uses this pointer. Null until the first setup.
std::atomic<const Logger*> crash_logger = nullptr;

Receiver line_receiver = nullptr;

bool IsStream(const std::string& name) {
  return name == "stderr" || name == "stdout" || name == "default";
}

StatusOr<std::unique_ptr<Output>> OpenOutput(const std::string& name,
                                             const std::optional<Rotation>& rotation) {
  if (name == "stderr" || name == "default") return NewStreamOutput(STDERR_FILENO);
  if (name == "stdout") return NewStreamOutput(STDOUT_FILENO);
  if (name == kJournalOutput) return OpenJournalOutput();
  StatusOr<std::unique_ptr<Output>> file =
      rotation ? OpenRotatingOutput(name, *rotation) : OpenFileOutput(name);
  if (file.ok()) return file;
  return WithContext(file.status(), StrCat("open sink \"", name, "\""));
}

// The logger and the sampler are never destroyed, because destructors of statics may log.
std::atomic<std::shared_ptr<Logger>>& CurrentLogger() {
  static auto* const current = [] {
    auto logger = std::make_shared<Logger>(LineFormat::kJson, /*buffered=*/false);
    logger->Add(NewStreamOutput(STDERR_FILENO)).IgnoreError();  // Cannot fail.
    return new std::atomic<std::shared_ptr<Logger>>(std::move(logger));
  }();
  return *current;
}
Sampler& CurrentSampler() {
  static auto* const sampler = new Sampler;
  return *sampler;
}

// Blocks signals within its scope, so that the threads started there never handle any.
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
  auto logger = std::make_shared<Logger>(setup.format, buffered);
  // Streams come first, so that a file on a hung disk cannot keep a crash report from them.
  std::vector<std::string> names = setup.outputs;
  std::stable_partition(names.begin(), names.end(), IsStream);
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(std::unique_ptr<Output> output, OpenOutput(name, setup.rotation));
    RETURN_IF_ERROR(logger->Add(std::move(output)));
  }
  Flush();  // The old and the new logger may write to the same place.
  crash_logger.store(logger.get());
  CurrentLogger().store(std::move(logger));
  g_level.store(static_cast<int>(setup.level), std::memory_order_relaxed);
  return absl::OkStatus();
}

}  // namespace

Status Configure(const Options& options) {
  CurrentSampler().Reset();  // Lines that went to the former outputs do not count.
  return Replace({.level = options.level, .outputs = options.outputs}, /*buffered=*/false);
}

Status Install(const Setup& setup) {
  [[maybe_unused]] static const int at_exit = std::atexit(Flush);
  return Replace(setup, /*buffered=*/true);
}

Status CheckOutputs(const Setup& setup) {
  for (const std::string& name : setup.outputs) {
    if (name == kJournalOutput) {
      RETURN_IF_ERROR(CheckJournalSocket());
    } else if (!IsStream(name)) {
      RETURN_IF_ERROR(CheckLogFile(name), StrCat("open sink \"", name, "\""));
    }
  }
  return absl::OkStatus();
}

void Redirect(Receiver receiver) { line_receiver = receiver; }

void Flush() { CurrentLogger().load()->FlushBefore(SystemClock().Now() + kFlushTimeout); }

void WriteCrash(const Crash& crash) {
  static char buffer[kCrashLineBytes];
  const Logger* const logger = crash_logger.load();
  if (logger == nullptr) {
    return WriteCrashLineTo(STDERR_FILENO, FormatCrash(LineFormat::kJson, crash, buffer));
  }
  logger->WriteCrashLine(FormatCrash(logger->format(), crash, buffer));
}

void Write(Level level, std::string_view msg, Fields fields, std::source_location where) {
  WriteNamed("", level, msg, fields, where);
}

void WriteNamed(std::string_view name, Level level, std::string_view msg, Fields fields,
                std::source_location where) {
  if (line_receiver != nullptr) return line_receiver(level, msg, fields);
  if (!CurrentSampler().Admit(static_cast<int>(level), msg, SystemClock().Now())) return;
  const std::shared_ptr<Logger> logger = CurrentLogger().load();
  void* frames[16];
  logger->Write(name, level, FormatPayload(logger->format(), msg, fields),
                level >= Level::kError ? CaptureStack(frames) : std::span<void* const>(), where);
  if (level >= Level::kDpanic) Flush();
}

}  // namespace kvorum::log
