#include "cmd/kvorumctl/bug_report/archive.h"

#include <absl/strings/str_format.h>
#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>

namespace kvorum::ctl {
namespace {

constexpr size_t kUstarBlockBytes = 512;

std::string UstarHeader(const std::string& name, size_t size, int64_t time) {
  constexpr size_t kModeOffset = 100, kChecksumOffset = 148, kMagicOffset = 257;
  std::string block(kUstarBlockBytes, '\0');
  const auto put = [&](size_t at, const std::string& text) { text.copy(&block[at], text.size()); };
  put(0, name);
  // The mode, owner, group, size and time, a blank checksum, and the type of a regular file.
  put(kModeOffset, absl::StrFormat("0000600 0000000 0000000 %011o %011o %8s0", size, time, ""));
  put(kMagicOffset, std::string("ustar") + '\0' + "00");
  unsigned sum = 0;
  for (const char byte : block) sum += static_cast<unsigned char>(byte);
  put(kChecksumOffset, absl::StrFormat("%07o", sum));
  return block;
}

}  // namespace

Status WriteArchive(const std::string& path, const ArchiveFiles& files, int64_t time) {
  std::string tar;
  for (const auto& [name, contents] : files) {
    tar.append(UstarHeader(name, contents.size(), time)).append(contents);
    tar.append(-contents.size() % kUstarBlockBytes, '\0');
  }
  tar.append(2 * kUstarBlockBytes, '\0');
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return absl::ErrnoToStatus(errno, "cannot create " + path);
  gzFile file = gzdopen(fd, "wb");
  const bool written = file != nullptr && gzfwrite(tar.data(), tar.size(), 1, file) == 1;
  if ((file != nullptr ? gzclose(file) : close(fd)) == 0 && written) return absl::OkStatus();
  const int error = errno != 0 ? errno : EIO;
  unlink(path.c_str());
  return absl::ErrnoToStatus(error, "cannot write " + path);
}

}  // namespace kvorum::ctl
