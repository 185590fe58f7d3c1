#pragma once
// SlownessCheck raises kMemberSlow while this member's CPU, WAL disk or links have been much slower
// than a peer's for some time (docs/slow-cluster.md).
//
// Each member judges itself. That works under any leader, and needs the peers' figures only while
// its own are high. It compares a low quantile of its own samples with a high quantile of theirs,
// so a load that begins or ends on all members raises nothing, although their reports are older.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <optional>
#include <string>

#include "server/conditions.h"
#include "server/health/peer_facts.h"

namespace kvorum::server {

class SlownessCheck {
 public:
  static constexpr Duration kSampleInterval = std::chrono::seconds(1);
  static constexpr Duration kPollInterval = std::chrono::seconds(3);
  // A member is slow if kSlowSamples of its last kSamples are kRatio times its best peer's figure.
  static constexpr size_t kSamples = 15;
  static constexpr size_t kSlowSamples = 12;
  static constexpr int kRatio = 5;

  // The number of events since the start, and their total delay.
  struct Total {
    uint64_t count = 0;
    Duration time{0};
  };
  struct Needs {
    bool reports = false;    // The caller should poll the peers at kPollInterval.
    bool disk_test = false;  // The disk's speed has changed, so an idle disk needs more samples.
  };

  // `conditions` must outlive this.
  SlownessCheck(MemberId self, Duration election_timeout, Conditions& conditions)
      : self_(self), timeout_(election_timeout), conditions_(conditions) {}

  // Call this at every kSampleInterval. A pause of the process thus counts as one sample.
  Needs Sample(TimePoint now, Total ticks, Total syncs, const PeerMap& peers);
  void AddToReport(TimePoint now, peer::Report* report) const;

 private:
  // A lack of CPU inflates the other figures, so only the first slow resource is reported.
  enum Resource { kCpu, kDisk, kLink, kResources };
  struct Series {
    void Add(TimePoint now, Duration sample);
    void AddMean(TimePoint now, Total next);
    Duration Largest(size_t nth) const;  // Counts from 1.
    Duration Median() const { return Largest(kSamples / 2 + 1); }

    std::array<Duration, kSamples> samples{};  // The latest is first.
    TimePoint sampled_at = TimePoint::min();
    Total total;
    std::string evidence;  // Empty unless the resource is slow.
  };

  void Judge(Resource resource, const PeerMap& peers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Publish(const char* subject, const std::string& evidence) const;

  const MemberId self_;
  const Duration timeout_;
  Conditions& conditions_;
  mutable absl::Mutex mutex_;
  std::array<Series, kResources> series_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
