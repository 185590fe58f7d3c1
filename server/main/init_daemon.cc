#include "server/main/init_daemon.h"

#include <systemd/sd-daemon.h>

#include <cstring>

#include "base/log/log.h"

namespace kvorum::server {

void NotifyInitDaemon() {
  LOG_INFO("notifying init daemon");
  const int result = sd_notify(/*unset_environment=*/0, "READY=1");
  if (result < 0) {
    LOG_ERROR("failed to notify systemd for readiness", {"error", std::strerror(-result)});
    return;
  }
  LOG_INFO("successfully notified init daemon");
}

}  // namespace kvorum::server
