#include "base/log/log_journal.h"

#include <absl/cleanup/cleanup.h>
#include <endian.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <string>
#include <utility>

#include "base/go/go_errno.h"
#include "base/log/log_descriptor.h"
#include "base/strings.h"

namespace kvorum::log {
namespace {

constexpr sockaddr_un kJournalAddress = {AF_UNIX, "/run/systemd/journal/socket"};

// Returns the syslog(3) priority of `level`.
int PriorityOf(spdlog::level::level_enum level) {
  switch (level) {
    case spdlog::level::debug:
      return 7;
    case spdlog::level::info:
      return 6;
    case spdlog::level::warn:
      return 4;
    case spdlog::level::err:
      return 3;
    default:
      return 2;  // Critical.
  }
}

iovec ToIovec(std::string_view text) {
  return {.iov_base = const_cast<char*>(text.data()), .iov_len = text.size()};
}

// Addresses each datagram, because a connected socket would fail after journald has restarted.
bool SendToJournal(int fd, msghdr message) {
  message.msg_name = const_cast<sockaddr_un*>(&kJournalAddress);
  message.msg_namelen = sizeof(kJournalAddress);
  return TEMP_FAILURE_RETRY(sendmsg(fd, &message, MSG_NOSIGNAL)) >= 0;
}

// Sends an entry that is too large for a datagram, as a sealed memory file.
bool SendToJournalAsFile(int fd, std::span<const iovec> entry) {
  const int file = memfd_create("journal-entry", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (file < 0) return false;
  const absl::Cleanup close_file = [file] { close(file); };
  ssize_t size = 0;
  for (const iovec& part : entry) size += static_cast<ssize_t>(part.iov_len);
  if (writev(file, entry.data(), static_cast<int>(entry.size())) != size ||
      fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL) != 0) {
    return false;
  }
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(file))] = {};
  const msghdr message = {.msg_control = control, .msg_controllen = sizeof(control)};
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(sizeof(file));
  std::memcpy(CMSG_DATA(header), &file, sizeof(file));
  return SendToJournal(fd, message);
}

// Sends `line`, which ends in a newline, as the MESSAGE of an entry. `fields` are the other fields,
// one per line. Returns false if the journal did not accept the entry. Async-signal-safe.
bool SendJournalEntry(int fd, std::string_view line, std::string_view fields) {
  // A value that contains a newline is preceded by its size.
  const bool sized = line.find('\n') + 1 < line.size();
  uint64_t size = htole64(line.size() - 1);
  iovec entry[] = {ToIovec(sized ? "MESSAGE\n" : "MESSAGE="),
                   {.iov_base = &size, .iov_len = sized ? sizeof(size) : 0},
                   ToIovec(line),
                   ToIovec(fields)};
  if (SendToJournal(fd, {.msg_iov = entry, .msg_iovlen = std::size(entry)})) return true;
  return (errno == EMSGSIZE || errno == ENOBUFS) && SendToJournalAsFile(fd, entry);
}

std::string JournalFields(spdlog::level::level_enum level, std::string_view package) {
  return StrCat("PRIORITY=", PriorityOf(level), "\nPACKAGE=", package,
                "\nSYSLOG_IDENTIFIER=", program_invocation_short_name, "\n");
}

class JournalOutput final : public Output {
 public:
  // Takes ownership of `fd`, an unconnected datagram socket.
  explicit JournalOutput(int fd) : fd_(fd) {}
  ~JournalOutput() override { close(fd_); }

  void WriteCrashLine(std::string_view line) override {
    if (!SendJournalEntry(fd_, line, crash_fields_)) WriteCrashLineTo(STDERR_FILENO, line);
  }

 private:
  Status WriteLine(const spdlog::details::log_msg& message, std::string_view line) override {
    const std::string caller = Caller(message.source.filename, message.source.line);
    const std::string fields = JournalFields(message.level, caller.substr(0, caller.rfind('/')));
    if (SendJournalEntry(fd_, line, fields)) return absl::OkStatus();
    return WriteAll(STDERR_FILENO, line);
  }

  const int fd_;
  const std::string crash_fields_ = JournalFields(spdlog::level::critical, "base");
};

}  // namespace

StatusOr<std::unique_ptr<Output>> OpenJournalOutput() {
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  absl::Cleanup close_fd = [fd] { close(fd); };
  const auto* const address = reinterpret_cast<const sockaddr*>(&kJournalAddress);
  // Connecting only checks that the journal is there. AF_UNSPEC disconnects again.
  const sockaddr nowhere = {.sa_family = AF_UNSPEC};
  if (fd < 0 || connect(fd, address, sizeof(kJournalAddress)) != 0 ||
      connect(fd, &nowhere, sizeof(nowhere)) != 0) {
    return absl::UnavailableError(StrCat("can't find journal (dial unixgram ",
                                         kJournalAddress.sun_path, ": connect: ", GoErrno(errno),
                                         ")"));
  }
  std::move(close_fd).Cancel();
  return std::make_unique<JournalOutput>(fd);
}

Status CheckJournalSocket() {
  if (access(kJournalAddress.sun_path, W_OK) == 0) return absl::OkStatus();
  return absl::UnavailableError(
      StrCat("can't find journal (", kJournalAddress.sun_path, ": ", GoErrno(errno), ")"));
}

}  // namespace kvorum::log
