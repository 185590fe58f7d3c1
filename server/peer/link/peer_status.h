#pragma once
// PeerStatus tracks whether a peer is reachable, and since when. The streams and the pipeline to a
// peer share one status, so it flaps if one of them works and another fails.
//
// Thread-safe. Follows etcd rafthttp/peer_status.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"
#include "server/peer/link/metrics.h"
#include "server/peer/link_state.h"

namespace kvorum::server::peer {

class PeerStatus {
 public:
  PeerStatus(MemberId local, MemberId remote) : remote_(remote), metrics_(local, remote) {}

  void Activate();
  // Marks the peer inactive and logs "failed to <action> <id> on <source> (<reason>)".
  void Deactivate(std::string_view action, std::string_view source, std::string_view reason);
  // Returns nullopt while the peer is inactive.
  std::optional<TimePoint> active_since() const { return link().active_since; }
  bool active() const { return active_since().has_value(); }
  PeerMetrics& metrics() { return metrics_; }
  LinkState link() const;
  void set_has_incarnation(bool value);
  void AddRoundTrip(Duration time);

 private:
  const MemberId remote_;
  PeerMetrics metrics_;
  mutable absl::Mutex mutex_;
  LinkState link_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
