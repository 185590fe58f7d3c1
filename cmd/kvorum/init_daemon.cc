#include "cmd/kvorum/init_daemon.h"

#include <absl/cleanup/cleanup.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum {
namespace {

// Sends `state` to $NOTIFY_SOCKET, if that is set. A leading '@' selects the abstract namespace.
// Returns 0 or an errno value. The protocol is described in sd_notify(3).
int SendToInitDaemon(std::string_view state) {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  if (variable == nullptr || *variable == '\0') return 0;
  const std::string_view path = variable;
  sockaddr_un address = {.sun_family = AF_UNIX};
  if (path.size() >= sizeof(address.sun_path)) return ENAMETOOLONG;
  path.copy(address.sun_path, path.size());
  if (path.starts_with('@')) address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const absl::Cleanup close_fd = [fd] { close(fd); };
  const auto* const to = reinterpret_cast<const sockaddr*>(&address);
  const auto sent =
      TEMP_FAILURE_RETRY(sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, to, length));
  return sent < 0 ? errno : 0;
}

}  // namespace

void NotifyInitDaemon() {
  LOG_INFO("notifying init daemon");
  const int error = SendToInitDaemon("READY=1");
  if (error != 0) {
    LOG_ERROR("failed to notify systemd for readiness", {"error", std::strerror(error)});
    return;
  }
  LOG_INFO("successfully notified init daemon");
}

void ExtendStopTimeout(Duration timeout) {
  const int error =
      SendToInitDaemon(StrCat("EXTEND_TIMEOUT_USEC=", timeout / std::chrono::microseconds(1)));
  if (error == 0) return;
  LOG_WARN("failed to extend systemd's stop timeout", {"error", std::strerror(error)});
}

}  // namespace kvorum
