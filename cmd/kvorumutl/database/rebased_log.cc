#include "cmd/kvorumutl/database/rebased_log.h"

#include <memory>
#include <span>

#include "base/files/durable_dirs.h"
#include "cmd/kvorumutl/database/wal_contents.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store_json.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::utl {
namespace {

// Writes the snapshot file and the WAL record for the state of `backend`, which is at `position`.
Status SaveBackendPosition(Env& env, mvcc::Backend& backend, MemberId self,
                           wal::WalSnapshot position, const std::string& snap_dir, wal::Wal& log) {
  server::Membership membership(self);
  RETURN_IF_ERROR(membership.Load(backend));
  position.conf_state = membership.conf_state();
  const auto snapshot = server::MembershipSnapshot(membership, position.index, position.term);
  RETURN_IF_ERROR(wal::snap::Snapshotter(env, snap_dir).SaveSnap(snapshot));
  return log.SaveSnapshot(position);
}

}  // namespace

Status WriteRebasedLog(Env& env, const server::DataPaths& from, mvcc::Backend* backend,
                       const wal::RetainedEntries& missing, const std::string& member_dir) {
  ASSIGN_OR_RETURN(const WalContents contents, ReadWalContents(env, from.wal));
  const wal::Replay& replay = contents.replay;
  const std::string snap_dir = JoinPath(member_dir, "snap");
  RETURN_IF_ERROR(CreateDurableDirs(env, snap_dir));
  ASSIGN_OR_RETURN(const std::unique_ptr<wal::Wal> log,
                   wal::Wal::Create(env, JoinPath(member_dir, "wal"), replay.metadata));
  // A new WAL already has the record for index 0.
  if (missing.after.index > Index(0)) {
    RETURN_IF_ERROR(
        SaveBackendPosition(env, *backend, replay.metadata.node, missing.after, snap_dir, *log));
  }
  // A batch at a time, because only Append starts a new segment.
  const auto append = [&log](std::span<const LogEntry> batch) { return log->Append({}, batch); };
  RETURN_IF_ERROR(wal::ReadRetainedEntries(env, from.wal, missing, append));
  RETURN_IF_ERROR(log->Append(replay.hard_state, replay.entries));
  return log->Close();
}

}  // namespace kvorum::utl
