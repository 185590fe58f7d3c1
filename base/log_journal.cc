#include "base/log_journal.h"

#include <absl/cleanup/cleanup.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "base/crash_line.h"
#include "base/go_errno.h"
#include "base/strings.h"

// syslog.h, which this header includes, has a LOG_DEBUG and a LOG_INFO of its own.
#pragma push_macro("LOG_DEBUG")
#pragma push_macro("LOG_INFO")
#undef LOG_DEBUG
#undef LOG_INFO
#define SD_JOURNAL_SUPPRESS_LOCATION  // lines have their own
#include <systemd/sd-journal.h>
#pragma pop_macro("LOG_DEBUG")
#pragma pop_macro("LOG_INFO")

namespace kvorum::log {
namespace {

constexpr char kJournalSocket[] = "/run/systemd/journal/socket";

// By their numbers in syslog(3).
int PriorityOf(Level level) {
  switch (level) {
    case Level::kDebug:
      return 7;
    case Level::kInfo:
      return 6;
    case Level::kWarn:
      return 4;
    case Level::kError:
      return 3;
    default:
      return 2;  // critical
  }
}

iovec Piece(std::string_view text) {
  return {.iov_base = const_cast<char*>(text.data()), .iov_len = text.size()};
}

class JournalSink final : public Sink {
 public:
  Status Write(const Line& line) override {
    const std::string_view text = std::string_view(line.text).substr(0, line.text.size() - 1);
    const std::string message = StrCat("MESSAGE=", text);
    const std::string priority = StrCat("PRIORITY=", PriorityOf(line.level));
    const std::string package = StrCat("PACKAGE=", line.caller.substr(0, line.caller.rfind('/')));
    const iovec fields[] = {Piece(message), Piece(priority), Piece(package), Piece(name_)};
    // Also 0 when the socket has gone: libsystemd takes that for a machine without a journal.
    if (sd_journal_sendv(fields, std::size(fields)) == 0) return absl::OkStatus();
    return WriteAll(STDERR_FILENO, line.text);
  }

  // sd_journal_print(3) documents sd_journal_sendv as async-signal-safe.
  void WriteCrashLine(std::string_view text) override {
    static char message[kCrashLineBytes + 16] = "MESSAGE=";
    constexpr size_t kKeyBytes = 8;
    const size_t size = kKeyBytes + text.copy(message + kKeyBytes, text.size() - 1);
    const iovec fields[] = {Piece({message, size}), Piece(critical_), Piece("PACKAGE=base"),
                            Piece(name_)};
    if (sd_journal_sendv(fields, std::size(fields)) != 0) WriteCrashLineTo(STDERR_FILENO, text);
  }

 private:
  const std::string name_ = StrCat("SYSLOG_IDENTIFIER=", program_invocation_short_name);
  const std::string critical_ = StrCat("PRIORITY=", PriorityOf(Level::kFatal));
};

}  // namespace

StatusOr<std::unique_ptr<Sink>> OpenJournalSink() {
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const absl::Cleanup close_fd = [fd] { close(fd); };
  sockaddr_un address = {.sun_family = AF_UNIX};
  std::memcpy(address.sun_path, kJournalSocket, sizeof(kJournalSocket));
  if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
    return absl::UnavailableError(StrCat("can't find journal (dial unixgram ", kJournalSocket,
                                         ": connect: ", GoErrno(errno), ")"));
  }
  return std::make_unique<JournalSink>();
}

}  // namespace kvorum::log
