#include "server/takeover/applied_snapshot.h"

#include <algorithm>

#include "server/membership/v2_store_json.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {

StatusOr<wal::WalSnapshot> SnapshotAppliedState(Env& env, const DataPaths& paths,
                                                raft::EntryId applied, const Membership& membership,
                                                wal::Wal& log, wal::Replay* replay) {
  const wal::WalSnapshot record{
      .index = applied.index, .term = applied.term, .conf_state = membership.conf_state()};
  const raftpb::Snapshot snapshot = MembershipSnapshot(membership, record.index, record.term);
  RETURN_IF_ERROR(wal::snap::Snapshotter(env, paths.snap).SaveSnap(snapshot));
  // A replay ignores a snapshot record above the commit index.
  replay->hard_state.commit = std::max(replay->hard_state.commit, applied.index);
  RETURN_IF_ERROR(log.Append(replay->hard_state, {}));
  RETURN_IF_ERROR(log.SaveSnapshot(record));
  std::erase_if(replay->entries,
                [&](const LogEntry& entry) { return entry.index <= record.index; });
  return record;
}

}  // namespace kvorum::server
