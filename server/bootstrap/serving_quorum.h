#pragma once
// The guard of --force-new-cluster, for the case that the flag was left in the configuration: it
// refuses the start while the other voters serve. A forced start would drop the writes that they
// have acknowledged meanwhile, and make them exit.
//
// The proof is a linearizable read at another member. This member does not run, so that read
// succeeds only if a quorum of the other voters confirms a leader. Without it, the flag is obeyed.

#include <functional>

#include "base/clock.h"
#include "base/status.h"
#include "server/bootstrap/recorded_members.h"
#include "server/config.h"
#include "server/peer/peers.h"

namespace kvorum::server {

// Blocking requests to a member's peer URLs, with a timeout for each URL. Several threads call them
// at once.
struct ServingProbe {
  std::function<StatusOr<Peers::Cluster>(const Peers::Urls&, Duration)> members;
  std::function<Status(const Peers::Urls&, Duration)> linearizable_read;
};

// Returns FailedPrecondition if the other voters serve. If a quorum of them responds but has no
// leader, waits for an election. If the member is running, returns the result for its next start.
Status CheckNoServingQuorum(const Config& config, const RecordedMembers& recorded,
                            const ServingProbe& probe, const Clock& clock);
// Returns true for the error of CheckNoServingQuorum.
bool IsServingQuorumRefusal(const Status& status);

}  // namespace kvorum::server
