#include "base/log/log_sink.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <iterator>

#include "base/log/log_descriptor.h"
#include "base/log/shared_stream.h"

namespace kvorum::log {
namespace {

// Indexed by Level. The last element stands for dpanic, panic and fatal.
constexpr spdlog::level::level_enum kSpdlogLevels[] = {spdlog::level::debug, spdlog::level::info,
                                                       spdlog::level::warn, spdlog::level::err,
                                                       spdlog::level::critical};

Level FromSpdlogLevel(spdlog::level::level_enum level) {
  if (level == spdlog::level::critical) return Level::kFatal;
  return static_cast<Level>(std::ranges::lower_bound(kSpdlogLevels, level) - kSpdlogLevels);
}

class LineFormatter final : public spdlog::formatter {
 public:
  explicit LineFormatter(LineFormat format) : format_(format) {}

  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& out) override {
    const std::string caller = Caller(message.source.filename, message.source.line);
    out.append(FormatLine(format_,
                          {.level = FromSpdlogLevel(message.level),
                           .time = message.time,
                           .logger = {message.logger_name.data(), message.logger_name.size()},
                           .caller = caller},
                          {message.payload.data(), message.payload.size()}));
  }

  std::unique_ptr<spdlog::formatter> clone() const override { return NewFormatter(format_); }

 private:
  const LineFormat format_;
};

class DescriptorOutput final : public Output {
 public:
  // If `owned`, the destructor closes `fd`.
  DescriptorOutput(int fd, bool owned) : fd_(fd), owned_(owned) {}
  ~DescriptorOutput() override {
    if (owned_) close(fd_);
  }

  void WriteCrashLine(std::string_view line) override { WriteCrashLineTo(fd_, line); }

 private:
  Status WriteLine(const spdlog::details::log_msg&, std::string_view line) override {
    return WriteWholeLines(fd_, line);
  }

  const int fd_;
  const bool owned_;
};

}  // namespace

void Output::sink_it_(const spdlog::details::log_msg& message) {
  spdlog::memory_buf_t line;
  formatter_->format(message, line);
  const Status status = WriteLine(message, {line.data(), line.size()});
  if (!status.ok()) ReportLostLine(ToStd(status.message()));
}

std::unique_ptr<Output> NewStreamOutput(int fd) {
  return std::make_unique<DescriptorOutput>(fd, /*owned=*/false);
}

StatusOr<std::unique_ptr<Output>> OpenFileOutput(const std::string& path) {
  ASSIGN_OR_RETURN(const int fd, OpenLogFile(path, 0666));
  return std::make_unique<DescriptorOutput>(fd, /*owned=*/true);
}

std::unique_ptr<spdlog::formatter> NewFormatter(LineFormat format) {
  return std::make_unique<LineFormatter>(format);
}

spdlog::details::log_msg MakeMessage(std::string_view logger, Level level, std::string_view payload,
                                     std::source_location where) {
  const size_t index = std::min(static_cast<size_t>(level), std::size(kSpdlogLevels) - 1);
  return {SystemClock().WallNow(),
          spdlog::source_loc(where.file_name(), static_cast<int>(where.line()), ""), logger,
          kSpdlogLevels[index], payload};
}

void ReportLostLine(std::string_view cause) {
  LinesDroppedTotal().Add();
  static std::atomic<int64_t> last_second{0};
  const WallTime now = SystemClock().WallNow();
  const int64_t second = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  if (last_second.exchange(second) == second) return;
  WriteToStderrBefore(SystemClock().Now(),
                      Format(Level::kError, now, Caller(__FILE__, __LINE__),
                             "failed to write a log line", {{"error", cause}}) +
                          "\n");
}

metrics::Counter& LinesDroppedTotal() {
  // Function-local, because constructors of globals may log.
  static metrics::Counter& counter = metrics::Default().AddCounter(
      "kvorum_log_lines_dropped_total",
      "Total number of log lines dropped because an output was blocked or failed.");
  return counter;
}

}  // namespace kvorum::log
