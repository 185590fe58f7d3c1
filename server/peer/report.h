#pragma once
// Report is a member's statement about itself, with which it responds to POST /kvorum/priority.

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::server::peer {

// The faults of a member that lacks CPU time, and of one that has given up the leadership for that
// reason.
inline constexpr char kStarvedFault[] = "starved";
inline constexpr char kRecentlyStarvedFault[] = "recently_starved";

// The defaults describe a member that cannot report, such as etcd, so that only its progress in
// Raft counts.
struct Report {
  MemberId id;
  uint32_t priority = 1;
  std::string fault;  // Why it must not lead now, such as "disk_stalled". Empty if it may.
  Index applied{std::numeric_limits<uint64_t>::max()};
  uint64_t connected_voters = std::numeric_limits<uint64_t>::max();  // Including itself.
  // If not 0, the member has recently transferred its leadership to `chosen_leader` on request, who
  // thereby leads `chosen_term`.
  MemberId chosen_leader;
  Term chosen_term;

  bool nearly_full = false;
  // See server/health/slowness_check.h. Each is absent unless it was measured recently.
  std::optional<Duration> cpu_delay;
  std::optional<Duration> disk_delay;
  std::optional<Duration> link_delay;
  // The latest leader known to have yielded because it was starved, the number of such transfers
  // in a row, and the age of the pause that follows them.
  MemberId yielded;
  uint64_t yields = 0;
  Duration yield_age{0};
  // Short ASCII texts that extensions pass to their counterparts on the peers.
  std::map<std::string, std::string> notes;

  friend bool operator==(const Report&, const Report&) = default;
};

}  // namespace kvorum::server::peer
