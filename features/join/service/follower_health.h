#pragma once
// FollowerHealth is the leader's record of how long each other member has been silent or has kept
// up. It counts samples instead of reading a clock, so a pause of the leader's own process counts
// as neither. It starts over in each term.
//
// Not thread-safe.

#include <cstdint>
#include <map>
#include <string>

#include "base/types.h"
#include "server/health/peer_facts.h"

namespace kvorum::join {

class FollowerHealth {
 public:
  // Samples must be at least an election timeout divided by this number apart.
  static constexpr int kSamplesPerTimeout = 2;
  // These are in election timeouts.
  static constexpr int kSilentTimeouts = 10;
  static constexpr int kStableTimeouts = 5;

  struct Sample {
    Term term;
    Duration election_timeout{0};
    server::PeerMap followers;  // Empty unless this member is the leader.
  };
  void Add(const Sample& sample);

  // Returns the number of latest samples in which the member was neither connected nor responding.
  int64_t SilentSamples(MemberId id) const { return Of(id).silent_samples; }
  // Returns the least time that those samples span.
  Duration SilentTime(MemberId id) const;
  // Returns true if the member has been silent for kSilentTimeouts.
  bool IsSilent(MemberId id) const;
  // Returns true if the member was connected and responding in the last sample.
  bool IsHealthy(MemberId id) const;
  // Returns true if, for kStableTimeouts, the member has been healthy and has had all entries that
  // were committed an election timeout earlier.
  bool IsStable(MemberId id) const;
  // Returns why the last sample forbids the promotion of the member, or an empty string.
  std::string PromotionObstacle(MemberId id) const;
  // Returns true if the member has acknowledged no entry in this term.
  bool HasNoEntries(MemberId id) const;

 private:
  struct History {
    server::PeerFacts last;
    int64_t silent_samples = 0;
    int stable_samples = 0;
  };
  History Of(MemberId id) const;

  Term term_;
  Duration timeout_{0};
  std::map<MemberId, History> followers_;
};

}  // namespace kvorum::join
