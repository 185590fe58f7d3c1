#pragma once
// Metrics of the peer transport. Names and help texts are etcd's (rafthttp/metrics.go). A series
// labelled with a member ID is exported once there is something to count for that member, and
// until the transport has forgotten the member.
//
// Thread-safe.

#include <cstddef>
#include <string>

#include "base/metrics/metrics.h"
#include "base/types.h"

namespace kvorum::server::peer {

// Keeps the series of one member. They are deleted with the last holder of that member's ID.
class SeriesHolder {
 public:
  explicit SeriesHolder(std::string id);
  ~SeriesHolder();
  SeriesHolder(const SeriesHolder&) = delete;
  SeriesHolder& operator=(const SeriesHolder&) = delete;

 private:
  const std::string id_;
};

// The metrics of one peer. Frequently updated series are cached; the others are looked up on use.
class PeerMetrics {
 public:
  PeerMetrics(MemberId local, MemberId remote);

  metrics::Counter& sent_bytes() { return sent_bytes_; }
  metrics::Counter& received_bytes() { return received_bytes_; }
  void SetActive(bool active) { active_.Set(active ? 1 : 0); }
  void Disconnected();
  void SendFailed();
  void ReceiveFailed();
  void RoundTrip(Duration took);

 private:
  const std::string local_;
  const std::string remote_;
  const SeriesHolder holder_{remote_};
  metrics::Counter& sent_bytes_;
  metrics::Counter& received_bytes_;
  metrics::Gauge& active_;
};

// Counts a malformed request from host `from`. Only the first kMaxBadHosts hosts get their own
// series, and later ones share the label "other".
inline constexpr size_t kMaxBadHosts = 64;
void CountBadRequest(const std::string& from);

// Records one snapshot transfer, which counts as in flight for the lifetime of this object.
class SnapshotMeter {
 public:
  enum class Direction { kSend, kReceive };
  SnapshotMeter(Direction direction, const std::string& other);
  ~SnapshotMeter();
  SnapshotMeter(const SnapshotMeter&) = delete;
  SnapshotMeter& operator=(const SnapshotMeter&) = delete;

  void Succeeded(Duration took);
  void Failed() { Failed(direction_, other_); }
  // Counts a failure that occurred before a meter could be created.
  static void Failed(Direction direction, const std::string& other);

 private:
  const Direction direction_;
  const std::string other_;
  const SeriesHolder holder_{other_};
};

}  // namespace kvorum::server::peer
