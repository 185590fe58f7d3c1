#include "net/http/linger.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

namespace kvorum::http {

// A Unix socket writes directly to the receiver's queue, which survives a close.
PendingOutput PendingOutput::Of(int fd, size_t unwritten_bytes) {
  int domain = AF_UNIX;
  socklen_t length = sizeof(domain);
  int queued = 0;
  const bool is_tcp =
      getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &length) == 0 && domain != AF_UNIX;
  if (!is_tcp || ioctl(fd, SIOCOUTQ, &queued) != 0) queued = 0;
  return {.unwritten_bytes = unwritten_bytes, .unacknowledged_bytes = static_cast<size_t>(queued)};
}

Linger::Linger(Duration quiet_period, TimePoint now)
    : quiet_period_(quiet_period), last_activity_(now), last_progress_(now) {}

void Linger::OnInput(size_t bytes, TimePoint now) {
  discarded_bytes_ += bytes;
  last_activity_ = now;
}

bool Linger::ShouldClose(const PendingOutput& pending, TimePoint now) {
  const PendingOutput before = std::exchange(pending_, pending);
  if (pending != before) last_progress_ = now;
  if (pending.has_backlog() || before.has_backlog()) last_activity_ = now;
  const Duration stall_timeout = is_flooded() ? quiet_period_ : kStallTimeout;
  if (now - last_progress_ >= stall_timeout) return true;
  return !pending.has_backlog() && now - last_activity_ >= quiet_period_;
}

Duration Linger::check_interval() const {
  return std::clamp<Duration>(quiet_period_ / 4, std::chrono::milliseconds(5),
                              std::chrono::milliseconds(100));
}

}  // namespace kvorum::http
