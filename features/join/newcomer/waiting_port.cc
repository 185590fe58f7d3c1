#include "features/join/newcomer/waiting_port.h"

#include <utility>

#include "base/log/log.h"

namespace kvorum::join {

WaitingPort::WaitingPort(const server::Config& config, std::string reason)
    : reason_(std::move(reason)) {
  auto front_end = api::FrontEnd::ServeWithoutMember(api::FrontEndOptions::Of(config), [this] {
    absl::MutexLock lock(&mutex_);
    return "auto-join is waiting: " + reason_;
  });
  if (front_end.ok()) {
    front_end_ = *std::move(front_end);
  } else {
    LOG_WARN("cannot serve /livez and /metrics while waiting", {"error", front_end.status()});
  }
}

void WaitingPort::SetReason(std::string reason) {
  absl::MutexLock lock(&mutex_);
  reason_ = std::move(reason);
}

}  // namespace kvorum::join
