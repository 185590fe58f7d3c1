#pragma once
// Weighs the evidence that a recovery would discard data: that members which it takes for lost
// still run, or that the backup has more than the survivor. Both recovery commands of kvorumutl
// (local_request.h) use it. docs/design/quorum-loss.md gives the reasons for the rules.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "server/datadir/local_request.h"

namespace kvorum::server {

// The flag of both commands that overrides the refusals of WeighEvidence, and no others.
inline constexpr char kDiscardFlag[] = "discard-newer-data";

// One listing of the timelines in the backup that may belong to the cluster.
struct BackupListing {
  // The last restorable entry of a timeline that can have changed data.
  struct End {
    std::string timeline;
    Index index;
    uint64_t request = 0;  // The entry's request ID, or 0 if it is unknown.
    Revision revision;     // A lower bound.
  };

  std::string timeline;      // The timeline that a restore should use.
  bool is_inferred = false;  // The survivor has recorded another timeline, or none.
  // The newest objects with entries or data, and the ID of each one's uploader or 0.
  std::map<std::string, MemberId> uploads;
  std::vector<End> ends;         // At most one for each timeline, beginning with `timeline`.
  std::set<std::string> unread;  // The timelines whose listing has failed.
  std::string description;       // For the operator.
};

// The entries that a survivor keeps in a recovery.
struct SurvivorLog {
  Index committed;
  std::vector<uint64_t> uncommitted;  // The request IDs of the entries after `committed`.
  Revision revision;
};

struct RecoveryEvidence {
  std::map<std::string, Status> unreached;  // The error of each peer, by its name.
  std::set<MemberId> compared;              // The members whose Raft logs are known.
  // The first and the latest listing. Both are empty if the backup was not compared.
  BackupListing first;
  BackupListing latest;
  std::optional<SurvivorLog> survivor;  // Empty if the recovery starts from the backup.
  bool is_quarantined = false;          // The survivor's data is not its cluster's.
  std::string how_to_restore;           // The remedy if the backup is newer than the survivor.
};

// Returns a refusal with its causes and a remedy, unless `command` has kDiscardFlag. Otherwise
// returns one line for each thing that the flag gives up. It is a pure function.
StatusOr<std::vector<std::string>> WeighEvidence(const RecoveryEvidence& evidence,
                                                 const LocalCommand& command);

}  // namespace kvorum::server
