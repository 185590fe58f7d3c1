#pragma once
// Prober periodically checks a peer's health, round-trip time and clock. The results go to
// PeerStatus, PeerContext::on_leader_probed, metrics and the server log.
//
// Threads: the event loop for outgoing connections. Follows etcd rafthttp/probing_status.go.

#include <atomic>
#include <memory>
#include <string>

#include "base/clock.h"
#include "net/http/io_loop.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/link/url_picker.h"

namespace kvorum::server::peer {

// The shorter report interval applies after the start and after a failed probe.
inline constexpr Duration kProbeFailureReportInterval = std::chrono::seconds(5);
inline constexpr Duration kProbeReportInterval = std::chrono::seconds(30);
// A larger clock drift is logged.
inline constexpr Duration kClockDriftToReport = std::chrono::seconds(1);

class Prober : public std::enable_shared_from_this<Prober> {
 public:
  Prober(const PeerContext* context, MemberId peer, std::shared_ptr<UrlPicker> picker,
         std::shared_ptr<PeerStatus> status);

  void Start();
  void Stop();
  // Records that this member follows the peer. Thread-safe.
  void NoteLeader() { leads_.store(true, std::memory_order_relaxed); }

 private:
  void Probe();
  void OnReply(TimePoint begin, const StatusOr<http::Reply>& reply);
  void Schedule();
  void Report();

  const PeerContext* const context_;
  const MemberId peer_;
  const std::shared_ptr<UrlPicker> picker_;
  const std::shared_ptr<PeerStatus> status_;
  Url url_;  // The URL being probed.
  std::weak_ptr<http::Closable> request_;
  http::Timer probe_timer_;
  http::Timer report_timer_;
  bool stopped_ = false;
  std::atomic<bool> leads_ = false;  // Since the last successful probe.

  Duration smooth_round_trip_ = Duration::zero();
  Duration clock_difference_ = Duration::zero();
  std::string error_;  // Error of the last probe.
};

// Returns the response body for a probe received at `now`.
std::string ProbeResponse(WallTime now);

}  // namespace kvorum::server::peer
