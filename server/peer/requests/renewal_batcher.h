#pragma once
// RenewalBatcher combines the lease renewals that a follower forwards into batches
// (renewal_codec.h), because an HTTP request costs the leader far more than a renewal.
//
// A renewal is sent immediately if few batches are in flight to its leader: fewer than
// kEagerBatches, or more at a distance, where each takes longer. Otherwise it joins the next batch,
// which is sent when fewer are in flight, or after at most kTick, so that a stalled connection does
// not block it. A renewal never shares the result of one that was sent before it arrived.
//
// A renewal is sent alone, in etcd's protocol, if the leader has reported it as pending or does not
// support batches. Such a leader may be upgraded, so it gets another batch after kProbeInterval.
//
// Threads: the event loop's thread only.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "net/http/io_loop.h"
#include "server/peer/handler.h"

namespace kvorum::server::peer {

class RenewalBatcher {
 public:
  using Urls = std::vector<std::string>;
  // One result for each lease, or nullopt if the leader does not support batches.
  using Results = std::optional<std::vector<int64_t>>;

  static constexpr size_t kEagerBatches = 2;
  // Each such part of the round trip allows one more, up to kMaxEagerBatches.
  static constexpr Duration kRoundTripPerBatch = std::chrono::milliseconds(10);
  static constexpr size_t kMaxEagerBatches = 8;
  // This is also the precision of timeouts.
  static constexpr Duration kTick = std::chrono::milliseconds(20);
  static constexpr Duration kProbeInterval = std::chrono::seconds(10);

  // Both functions call their completion once, within the timeout, on the loop's thread, and never
  // before they return. They must also do so when the loop finishes.
  struct Senders {
    std::function<void(const Urls&, std::vector<LeaseId>, Duration, Completion<Results>)> batch;
    std::function<void(const Urls&, LeaseId, Duration, Completion<int64_t>)> single;
  };

  // `loop` and `clock` must outlive this, and the loop must finish before this is destroyed.
  RenewalBatcher(http::IoLoop* loop, const Clock* clock, Senders senders)
      : clock_(clock), senders_(std::move(senders)), timer_(loop) {}

  // Calls `done` once, with the leader's result or the sender's error. Fails with kTimeout at
  // `deadline`, and with kTooManyRequests if kMaxBatchRenewals are queued or in batches for `urls`.
  void Renew(const Urls& urls, LeaseId id, TimePoint deadline, Completion<int64_t> done);
  // Records the distance to `url`. Returns how many batches to it may be in flight before a renewal
  // waits.
  size_t SetRoundTrip(const std::string& url, Duration round_trip);

 private:
  struct Renewal {
    LeaseId id;
    TimePoint deadline;
    Completion<int64_t> done;  // Null if the renewal has timed out.
  };
  using Batch = std::vector<Renewal>;
  struct Leader {
    Batch queued;  // Empty unless a batch is in flight.
    std::list<Batch> in_flight;
    size_t renewals = 0;  // The total of both.
    TimePoint single_until = TimePoint::min();
  };
  using Leaders = std::map<Urls, Leader>;

  bool MaySendAtOnce(Leaders::const_iterator leader) const;
  void SendQueued(Leaders::iterator leader);
  void SendSingle(const Urls& urls, Renewal renewal);
  void OnResponse(Leaders::iterator leader, std::list<Batch>::iterator batch,
                  const Response<Results>& response);
  // Sends the queued renewals, fails those past their deadline, and forgets idle leaders.
  void Tick();
  void ScheduleTick();

  const Clock* const clock_;
  const Senders senders_;
  Leaders leaders_;
  std::map<std::string, size_t> eager_batches_;  // By URL. The default is kEagerBatches.
  http::Timer timer_;
  bool tick_scheduled_ = false;
};

}  // namespace kvorum::server::peer
