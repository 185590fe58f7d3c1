#include "server/peer/link/peer_status.h"

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server::peer {

void PeerStatus::Activate() {
  absl::MutexLock lock(&mutex_);
  if (link_.active_since) return;
  link_.active_since = SystemClock().Now();
  metrics_.SetActive(true);
  LOG_INFO("peer became active", {"peer-id", HexId(remote_)});
}

void PeerStatus::Deactivate(std::string_view action, std::string_view source,
                            std::string_view reason) {
  const std::string error =
      StrCat("failed to ", action, " ", HexId(remote_), " on ", source, " (", reason, ")");
  absl::MutexLock lock(&mutex_);
  if (!link_.active_since) {
    LOG_DEBUG("peer deactivated again", {"peer-id", HexId(remote_)}, {"error", error});
    return;
  }
  link_ = {.has_incarnation = link_.has_incarnation};
  metrics_.SetActive(false);
  metrics_.Disconnected();
  LOG_WARN("peer became inactive (message send to peer failed)", {"peer-id", HexId(remote_)},
           {"error", error});
}

LinkState PeerStatus::link() const {
  absl::MutexLock lock(&mutex_);
  return link_;
}

void PeerStatus::set_has_incarnation(bool value) {
  absl::MutexLock lock(&mutex_);
  link_.has_incarnation = value;
}

void PeerStatus::AddRoundTrip(Duration time) {
  absl::MutexLock lock(&mutex_);
  if (!link_.active_since) return;
  if (link_.round_trip == Duration(0) || time < link_.best_round_trip) link_.best_round_trip = time;
  link_.round_trip = time;
}

}  // namespace kvorum::server::peer
