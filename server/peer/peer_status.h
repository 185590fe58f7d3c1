#pragma once
// PeerStatus tracks whether a peer is reachable, and since when. The streams and the pipeline to a
// peer share one status, so it flaps if one of them works and another fails.
//
// Thread-safe. Follows etcd rafthttp/peer_status.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"
#include "server/peer/metrics.h"

namespace kvorum::server::peer {

class PeerStatus {
 public:
  PeerStatus(MemberId local, MemberId remote) : remote_(remote), metrics_(local, remote) {}

  void Activate();
  // Marks the peer inactive and logs "failed to <action> <id> on <source> (<reason>)".
  void Deactivate(std::string_view action, std::string_view source, std::string_view reason);
  // Returns nullopt while the peer is inactive.
  std::optional<TimePoint> active_since() const;
  bool active() const { return active_since().has_value(); }
  PeerMetrics& metrics() { return metrics_; }
  // Whether the latest stream from the peer had an incarnation (identity.h).
  bool has_incarnation() const { return has_incarnation_; }
  void set_has_incarnation(bool value) { has_incarnation_ = value; }

 private:
  const MemberId remote_;
  PeerMetrics metrics_;
  std::atomic<bool> has_incarnation_ = false;
  mutable absl::Mutex mutex_;
  std::optional<TimePoint> active_since_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
