#include "server/bootstrap/recorded_members.h"

#include <utility>

#include "base/serialize.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store.h"
#include "wal/inspect.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

// Only Inspect accepts every torn tail that a start accepts, but it requires a stopped server.
StatusOr<wal::Inspection> ReadConfChanges(Env& env, const DataPaths& paths, bool running) {
  const auto keep = [](const LogEntry& entry) { return entry.type == EntryType::kConfChange; };
  if (!running) return wal::Inspect(env, paths.wal, keep);
  ASSIGN_OR_RETURN(const auto records, wal::ValidSnapshotEntries(env, paths.wal));
  wal::Inspection log;
  log.start = wal::FurthestSnapshot(records);
  ASSIGN_OR_RETURN(log.replay, wal::ReadLog(env, paths.wal, log.start, keep));
  return log;
}

// Returns the members at the start of `log`. A member also starts without its .snap file, so the
// backend, which is normally more recent, is the fallback.
StatusOr<MemberTable> MembersAtStart(Env& env, const DataPaths& paths, const wal::Inspection& log) {
  if (log.start.index == Index(0)) return MemberTable();
  const StatusOr<raftpb::Snapshot> snapshot = wal::snap::ReadSnapFile(
      env, JoinPath(paths.snap, wal::snap::SnapName(log.start.term, log.start.index)));
  if (snapshot.ok()) {
    const StatusOr<V2Store> store = ParseV2Store(snapshot->data());
    if (store.ok() && !store->table.members.empty()) return store->table;
  }
  const wal::Metadata& identity = log.replay.metadata;
  ASSIGN_OR_RETURN(
      const auto backend,
      mvcc::OpenStoreDir({.env = &env,
                          .member_dir = paths.member,
                          .identity = {.cluster = identity.cluster, .member = identity.node},
                          .backend = {.read_only = true}}));
  Membership membership(identity.node);
  RETURN_IF_ERROR(membership.Load(*backend));
  return membership.Table();
}

}  // namespace

StatusOr<RecordedMembers> ReadRecordedMembers(Env& env, const DataPaths& paths) {
  const bool running = wal::IsLocked(env, paths.wal);
  ASSIGN_OR_RETURN(const wal::Inspection log, ReadConfChanges(env, paths, running));
  ASSIGN_OR_RETURN(MemberTable table, MembersAtStart(env, paths, log));
  table.max_learners = INT64_MAX;  // The limit with which the entries were applied is unknown.
  for (const LogEntry& entry : log.replay.entries) {
    raftpb::ConfChange change;
    if (entry.type != EntryType::kConfChange || !ParseMessage(entry.data.view(), &change)) continue;
    const bool committed = entry.index <= log.replay.hard_state.commit;
    if (change.type() == raftpb::ConfChangeRemoveNode && !committed) continue;
    const StatusOr<ConfChangeContext> context = ContextOf(change);
    if (!context.ok()) continue;
    if (table.Refusal(change, *context) == Error::kOk) table.Change(change, *context);
  }
  return RecordedMembers{
      .identity = log.replay.metadata, .table = std::move(table), .running = running};
}

}  // namespace kvorum::server
