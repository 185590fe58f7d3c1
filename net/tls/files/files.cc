#include "net/tls/files/files.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <map>
#include <optional>
#include <tuple>

#include "base/clock.h"
#include "net/tls/go_errors.h"

namespace kvorum::tls {
namespace {

constexpr size_t kFileBytesMax = 64u << 20;
constexpr size_t kReadBytes = 64u << 10;
constexpr Duration kPipeTimeout = std::chrono::minutes(1);

int64_t Nanoseconds(const timespec& t) { return int64_t{t.tv_sec} * 1'000'000'000 + t.tv_nsec; }

FileStamp StampOf(const std::string& path) {
  struct stat s;
  if (path.empty() || stat(path.c_str(), &s) != 0) return {};
  if (S_ISFIFO(s.st_mode)) return {.device = s.st_dev, .inode = s.st_ino};
  return {.device = s.st_dev,
          .inode = s.st_ino,
          .size = s.st_size,
          .modified_ns = Nanoseconds(s.st_mtim),
          .changed_ns = Nanoseconds(s.st_ctim)};
}

Status FileError(std::string_view what, const std::string& path, int error) {
  const std::string text = std::string(what) + " " + path + ": " + GoErrno(error);
  return error == ENOENT ? absl::NotFoundError(text) : absl::UnavailableError(text);
}

// Owns a file descriptor and closes it on destruction.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;

  int get() const { return fd_; }

 private:
  const int fd_;
};

// Waits until the pipe has data, or its writer has closed it. Returns false at the deadline.
bool AwaitWriter(int fd, TimePoint deadline) {
  for (TimePoint now; (now = SystemClock().Now()) < deadline;) {
    pollfd pipe = {.fd = fd, .events = POLLIN};
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now);
    if (poll(&pipe, 1, static_cast<int>(left.count())) > 0) return true;
  }
  return false;
}

// `deadline` is set only for a pipe.
StatusOr<std::string> ReadToEnd(const std::string& path, std::optional<TimePoint> deadline) {
  // O_NONBLOCK avoids hanging if the path is a pipe without a writer.
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() < 0) return FileError("open", path, errno);
  std::string bytes;
  while (bytes.size() <= kFileBytesMax) {
    if (deadline && !AwaitWriter(file.get(), *deadline)) {
      return absl::DeadlineExceededError("read " + path + ": i/o timeout");
    }
    const size_t had = bytes.size();
    bytes.resize(had + kReadBytes);
    const ssize_t n = read(file.get(), bytes.data() + had, kReadBytes);
    if (n < 0 && errno != EINTR) return FileError("read", path, errno);
    bytes.resize(had + (n < 0 ? 0 : static_cast<size_t>(n)));
    if (n == 0) return bytes;
  }
  return absl::InvalidArgumentError("read " + path + ": file is too large");
}

// The result of reading each pipe. A failure is kept too, because it may have consumed data.
struct PipeCache {
  absl::Mutex mutex;  // Held during a read, so that two threads do not share a pipe's data.
  std::map<std::tuple<std::string, uint64_t, uint64_t>, StatusOr<std::string>> results
      ABSL_GUARDED_BY(mutex);
};

StatusOr<std::string> ReadPipeOnce(const std::string& path) {
  static auto* const cache = new PipeCache;
  const FileStamp stamp = StampOf(path);
  absl::MutexLock lock(&cache->mutex);
  const auto [entry, is_new] = cache->results.try_emplace({path, stamp.device, stamp.inode});
  if (is_new) entry->second = ReadToEnd(path, SystemClock().Now() + kPipeTimeout);
  return entry->second;
}

}  // namespace

std::vector<FileStamp> StampsOf(const std::vector<std::string>& paths) {
  std::vector<FileStamp> stamps;
  stamps.reserve(paths.size());
  for (const std::string& path : paths) stamps.push_back(StampOf(path));
  return stamps;
}

bool IsPipe(const std::string& path) {
  struct stat s;
  return stat(path.c_str(), &s) == 0 && S_ISFIFO(s.st_mode);
}

StatusOr<std::string> ReadWholeFile(const std::string& path) {
  return IsPipe(path) ? ReadPipeOnce(path) : ReadToEnd(path, std::nullopt);
}

}  // namespace kvorum::tls
