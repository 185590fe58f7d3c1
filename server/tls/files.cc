#include "server/tls/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "server/tls/go_errors.h"

namespace kvorum::server::tls {
namespace {

constexpr size_t kFileBytesMax = 64u << 20;
constexpr size_t kReadBytes = 64u << 10;

int64_t Nanoseconds(const timespec& t) { return int64_t{t.tv_sec} * 1'000'000'000 + t.tv_nsec; }

FileStamp StampOf(const std::string& path) {
  struct stat s;
  if (path.empty() || stat(path.c_str(), &s) != 0) return {};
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

}  // namespace

std::vector<FileStamp> StampsOf(const std::vector<std::string>& paths) {
  std::vector<FileStamp> stamps;
  stamps.reserve(paths.size());
  for (const std::string& path : paths) stamps.push_back(StampOf(path));
  return stamps;
}

StatusOr<std::string> ReadWholeFile(const std::string& path) {
  // O_NONBLOCK avoids hanging if the path is a FIFO without a writer.
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() < 0) return FileError("open", path, errno);
  std::string bytes;
  while (bytes.size() <= kFileBytesMax) {
    const size_t had = bytes.size();
    bytes.resize(had + kReadBytes);
    const ssize_t n = read(file.get(), bytes.data() + had, kReadBytes);
    if (n < 0 && errno != EINTR) return FileError("read", path, errno);
    bytes.resize(had + (n < 0 ? 0 : static_cast<size_t>(n)));
    if (n == 0) return bytes;
  }
  return absl::InvalidArgumentError("read " + path + ": file is too large");
}

}  // namespace kvorum::server::tls
