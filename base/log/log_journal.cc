#include "base/log/log_journal.h"

#include <absl/cleanup/cleanup.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "base/go/go_errno.h"
#include "base/log/crash_line.h"
#include "base/log/log_descriptor.h"
#include "base/strings.h"

// syslog.h, which this header includes, has a LOG_DEBUG and a LOG_INFO of its own.
#pragma push_macro("LOG_DEBUG")
#pragma push_macro("LOG_INFO")
#undef LOG_DEBUG
#undef LOG_INFO
#define SD_JOURNAL_SUPPRESS_LOCATION  // Each line names its own caller.
#include <systemd/sd-journal.h>
#pragma pop_macro("LOG_DEBUG")
#pragma pop_macro("LOG_INFO")

namespace kvorum::log {
namespace {

constexpr char kJournalSocket[] = "/run/systemd/journal/socket";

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

class JournalOutput final : public Output {
 public:
  // sd_journal_print(3) documents sd_journal_sendv as async-signal-safe.
  void WriteCrashLine(std::string_view text) override {
    static char message[kCrashLineBytes + 16] = "MESSAGE=";
    constexpr size_t kKeyBytes = 8;
    const size_t size = kKeyBytes + text.copy(message + kKeyBytes, text.size() - 1);
    const iovec fields[] = {ToIovec({message, size}), ToIovec(critical_), ToIovec("PACKAGE=base"),
                            ToIovec(name_)};
    if (sd_journal_sendv(fields, std::size(fields)) != 0) WriteCrashLineTo(STDERR_FILENO, text);
  }

 private:
  Status WriteLine(const spdlog::details::log_msg& message, std::string_view line) override {
    const std::string caller = Caller(message.source.filename, message.source.line);
    const std::string text = StrCat("MESSAGE=", line.substr(0, line.size() - 1));
    const std::string priority = StrCat("PRIORITY=", PriorityOf(message.level));
    const std::string package = StrCat("PACKAGE=", caller.substr(0, caller.rfind('/')));
    const iovec fields[] = {ToIovec(text), ToIovec(priority), ToIovec(package), ToIovec(name_)};
    // This also returns 0 if the socket is gone, which libsystemd treats as having no journal.
    if (sd_journal_sendv(fields, std::size(fields)) == 0) return absl::OkStatus();
    return WriteAll(STDERR_FILENO, line);
  }

  const std::string name_ = StrCat("SYSLOG_IDENTIFIER=", program_invocation_short_name);
  const std::string critical_ = StrCat("PRIORITY=", PriorityOf(spdlog::level::critical));
};

}  // namespace

StatusOr<std::unique_ptr<Output>> OpenJournalOutput() {
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const absl::Cleanup close_fd = [fd] { close(fd); };
  sockaddr_un address = {.sun_family = AF_UNIX};
  std::memcpy(address.sun_path, kJournalSocket, sizeof(kJournalSocket));
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return absl::UnavailableError(StrCat("can't find journal (dial unixgram ", kJournalSocket,
                                         ": connect: ", GoErrno(errno), ")"));
  }
  return std::make_unique<JournalOutput>();
}

}  // namespace kvorum::log
