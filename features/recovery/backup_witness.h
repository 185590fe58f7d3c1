#pragma once
// BackupWitness shows the continuous backup to `kvorumutl recover-quorum`.
// features/recovery/survivor_backup.h provides it.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/raft_entry.h"
#include "base/status.h"
#include "server/datadir/recovery_evidence.h"

namespace kvorum::recovery {

struct BackupQuery {
  // Unset in the first query, which skips the timelines that it cannot read. Later queries skip the
  // same ones and fail on any other, so that their listings are comparable.
  std::optional<std::set<std::string>> skipped;
  std::set<MemberId> members;  // They identify the timelines other than the recorded one.
  // The survivor's state at the beginning of the recovery.
  Index applied;
  Revision revision;
  std::map<Index, uint64_t> requests;  // The request IDs of some of its last committed entries.
  std::function<bool()> cancelled = [] { return false; };
};

struct BackupWitness {
  std::string url;  // Empty if there is no backup. The functions are then unset.
  std::string key_file;
  // Blocks on the target. Fails within a few seconds if that does not respond.
  std::function<StatusOr<server::BackupListing>(const BackupQuery&)> list;
  // Returns the request ID by which the backup identifies an entry.
  std::function<uint64_t(const LogEntry&)> request_id;
};

}  // namespace kvorum::recovery
