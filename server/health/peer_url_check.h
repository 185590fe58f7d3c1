#pragma once
// PeerUrlCheck raises kPeerUrlOutdated while an explicitly advertised peer URL reaches this process
// and none of the URLs in the membership does, as after a restart at another address. The
// condition's subject is the advertised URLs, separated by commas.
//
// A member that cannot dial itself at all, as behind a NAT, has no evidence and raises nothing. It
// sends no request while the membership has all advertised URLs. It is a job of `timers`.
//
// Thread-safe. No method blocks.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <string>
#include <vector>

#include "server/conditions.h"
#include "server/config.h"
#include "server/membership/membership.h"
#include "server/peer/peers.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

// Dials the `recorded` URLs, and then the other advertised ones, for one dial timeout each. Calls
// `done` once, on any thread, with a sentence of evidence if they are outdated, and else with "".
void FindOutdatedPeerUrls(PeerSource& source, const Config& config,
                          const PeerSource::Urls& recorded,
                          const std::function<void(const std::string& evidence)>& done);

class PeerUrlCheck final : public Job {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  // The arguments must outlive this object, and the peers must be stopped before it is destroyed.
  // `source` is null if there is no transport.
  PeerUrlCheck(const Config& config, const Membership& membership, PeerSource* source,
               Conditions& conditions)
      : config_(config), membership_(membership), source_(source), conditions_(conditions) {}

  // Starts a check, or joins the one in progress. `done` runs once, on any thread and possibly at
  // once, and must not block.
  using Done = std::function<void(bool outdated)>;
  void Check(Done done);
  // Call RunSoon after a membership change.
  TimePoint Step(TimePoint now) override;

 private:
  PeerSource::Urls Recorded() const;
  void Dial();
  void Report(const std::string& evidence);

  const Config& config_;
  const Membership& membership_;
  PeerSource* const source_;
  Conditions& conditions_;

  absl::Mutex mutex_;
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);  // Empty unless a check is in progress.
};

}  // namespace kvorum::server
