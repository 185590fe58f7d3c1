#pragma once
// ScheduleKeeper carries the RevisionTimes of periodic compaction from one process to another. It
// saves them in member/COMPACTION, and fetches those of the peers at the start and after this
// member's election. The file and the peers' responses have one format, which is text:
//
//   kvorum compaction schedule 1
//   <anchor revision> <fingerprint>
//   <revision> <age in milliseconds>      any number of lines, for revisions up to the anchor
//   <CRC-32C of the lines above>
//
// The fingerprint is the CRC-32C of the cluster ID in hex, and of the key and value of the anchor's
// first record. A schedule counts only if the backend has that record, because etcd or an earlier
// release may have started another history in this directory without removing the file.
//
// Threads: Step runs on the `maintenance` thread and may block.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/compaction/revision_times.h"
#include "server/datadir/state_file.h"
#include "server/peer/peers.h"
#include "server/stages/job_stage.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"

namespace kvorum::server {

struct CompactionSchedule {
  Revision anchor;
  uint32_t fingerprint = 0;
  std::vector<RevisionAge> ages = {};
};

std::string EncodeCompactionSchedule(const CompactionSchedule& schedule);
std::optional<CompactionSchedule> ParseCompactionSchedule(const std::string& text);

class ScheduleKeeper final : public Job {
 public:
  // Everything must outlive the keeper.
  struct Deps {
    const Clock* clock = nullptr;
    ClusterId cluster;
    ReplicatedState* state = nullptr;
    const RaftLoop* raft = nullptr;
    Peers* peers = nullptr;  // Null if there are no peers.
    std::shared_ptr<RevisionTimes> times;
    std::function<bool()> ready;  // Returns true once the member has caught up.
    std::function<Index()> applied;
    std::function<bool()> lacks_space;
  };
  ScheduleKeeper(Deps deps, StateFile file);

  TimePoint Step(TimePoint now) override;
  // Saves the ages at a shutdown. REQUIRES: the job does not run.
  void Finish();
  // Returns the encoded schedule, or "" if there is none yet. Thread-safe, and does not block.
  std::string Report() const;

 private:
  struct Query;
  struct Position {
    Revision revision;
    Index index;  // At least that of the revision's entry.
  };

  // Returns nullopt if the backend has no readable record of `revision`.
  std::optional<uint32_t> Fingerprint(Revision revision) const;
  // Returns false unless the schedule is known to be from this member's history.
  bool Adopt(const CompactionSchedule& schedule, TimePoint received);
  void QueryPeers();
  void TakeResponses();
  void ChooseAnchor();
  // Makes `next_anchor_` the anchor and saves any change, unless the WAL lacks its entry.
  void Save();

  const Deps deps_;
  const TimePoint started_;
  StateFile file_;

  std::optional<TimePoint> round_at_;  // Unset until the file is loaded.
  bool leads_ = false;
  std::map<MemberId, std::shared_ptr<Query>> queries_;  // Null for a peer that has responded.
  std::optional<Position> next_anchor_;
  std::optional<Revision> saved_anchor_;  // Unset if the file is outdated in any case.

  mutable absl::Mutex mutex_;
  std::optional<CompactionSchedule> anchor_ ABSL_GUARDED_BY(mutex_);  // It has no ages.
};

}  // namespace kvorum::server
