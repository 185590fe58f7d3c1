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

namespace kvorum {
namespace {

// Sends `state` to the socket at `path`, in which a leading '@' selects the abstract namespace.
// Returns 0 or an errno value. The protocol is described in sd_notify(3).
int SendToInitDaemon(std::string_view path, std::string_view state) {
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
  const char* const path = std::getenv("NOTIFY_SOCKET");
  const int error = path == nullptr || *path == '\0' ? 0 : SendToInitDaemon(path, "READY=1");
  if (error != 0) {
    LOG_ERROR("failed to notify systemd for readiness", {"error", std::strerror(error)});
    return;
  }
  LOG_INFO("successfully notified init daemon");
}

}  // namespace kvorum
