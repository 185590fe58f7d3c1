#include "base/log_sink.h"

#include <absl/synchronization/mutex.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <utility>

#include "base/go_errno.h"
#include "base/strings.h"

namespace kvorum::log {
namespace {

// Writes as much of `text` as `fd` accepts before `deadline`. Async-signal-safe.
void WriteBefore(int fd, TimePoint deadline, std::string_view text) {
  while (!text.empty()) {
    const Duration left = std::max(deadline - std::chrono::steady_clock::now(), Duration::zero());
    const auto left_ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
    pollfd ready = {fd, POLLOUT, 0};
    const int is_ready = poll(&ready, 1, static_cast<int>(left_ms));
    if (is_ready < 0 && errno == EINTR) continue;
    if (is_ready <= 0) return;
    // A pipe that is ready takes this much without a wait.
    const ssize_t n = write(fd, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
    if (n <= 0) return;
    text.remove_prefix(static_cast<size_t>(n));
  }
}

class DescriptorSink final : public Sink {
 public:
  // `owned`: closed at the end.
  DescriptorSink(int fd, bool owned) : fd_(fd), owned_(owned) {}
  ~DescriptorSink() override {
    if (owned_) close(fd_);
  }

  Status Write(const Line& line) override {
    absl::MutexLock lock(&mutex_);  // a long line may take several writes
    return WriteAll(fd_, line.text);
  }
  void WriteCrashLine(std::string_view text) override { WriteCrashLineTo(fd_, text); }

 private:
  const int fd_;
  const bool owned_;
  absl::Mutex mutex_;
};

}  // namespace

void WriteOrReport(Sink& sink, const Line& line) {
  const Status status = sink.Write(line);
  if (status.ok()) return;
  LinesDroppedTotal().Add();
  static std::atomic<int64_t> last_second{0};
  const WallTime now = SystemClock().WallNow();
  const int64_t second = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  if (last_second.exchange(second) == second) return;
  WriteToStderrBefore(SystemClock().Now(),
                      Format(Level::kError, now, Caller(__FILE__, __LINE__),
                             "failed to write a log line", {{"error", status}}) +
                          "\n");
}

metrics::Counter& LinesDroppedTotal() {
  // Not a global, since globals may log before it would be there.
  static metrics::Counter& counter = metrics::Default().AddCounter(
      "kvorum_log_lines_dropped_total", "Total number of log lines that an output did not take.");
  return counter;
}

std::unique_ptr<Sink> NewStreamSink(int fd) {
  return std::make_unique<DescriptorSink>(fd, /*owned=*/false);
}

StatusOr<std::unique_ptr<Sink>> OpenFileSink(const std::string& path) {
  ASSIGN_OR_RETURN(const int fd, OpenLogFile(path, 0666));
  return std::make_unique<DescriptorSink>(fd, /*owned=*/true);
}

StatusOr<int> OpenLogFile(const std::string& path, mode_t permissions) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  std::error_code ignored;  // open() says what is wrong
  if (!folder.empty()) std::filesystem::create_directories(folder, ignored);
  const int fd = open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, permissions);
  if (fd >= 0) return fd;
  return absl::InternalError(StrCat("open ", path, ": ", GoErrno(errno)));
}

Status WriteAll(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = write(fd, text.data(), text.size());
    if (n >= 0) {
      text.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {
      // Whoever shares a terminal or a pipe with us may have made it so.
      pollfd ready = {fd, POLLOUT, 0};
      poll(&ready, 1, /*timeout=*/-1);
    } else if (errno != EINTR) {
      return absl::InternalError(StrCat("write: ", GoErrno(errno)));
    }
  }
  return absl::OkStatus();
}

void WriteToStderrBefore(TimePoint deadline, std::string_view text) {
  WriteBefore(STDERR_FILENO, deadline, text);
}

void WriteCrashLineTo(int fd, std::string_view text) {
  WriteBefore(fd, std::chrono::steady_clock::now() + std::chrono::seconds(1), text);
}

}  // namespace kvorum::log
