#include "server/bootstrap/snapshot_members.h"

#include <string>

#include "base/log/log.h"
#include "raft/types.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store.h"

namespace kvorum::server {
namespace {

// The v2 store has no name for an initial member that has not published its attributes yet.
void KeepInitialNames(const MemberTable& stored, MemberTable* table) {
  for (auto& [id, member] : table->members) {
    const auto found = stored.members.find(id);
    if (member.name.empty() && found != stored.members.end()) member.name = found->second.name;
  }
}

}  // namespace

Status CorrectMembers(const raftpb::Snapshot& snapshot, mvcc::boltfile::ImportedStore* imported) {
  const raftpb::ConfState& state = snapshot.metadata().conf_state();
  if (state.voters().empty()) return absl::OkStatus();
  mvcc::Backend& backend = *imported->backend;
  Membership stored(raft::kNone);
  RETURN_IF_ERROR(stored.Load(backend));
  const MemberTable before = stored.Table();
  const StatusOr<V2Store> v2 = ParseV2Store(snapshot.data());
  const bool from_v2 = v2.ok() && v2->has_authority();
  MemberTable table = from_v2 ? v2->table : before;
  KeepInitialNames(before, &table);
  if (const Status aligned = AlignWithConfState(state, &table); !aligned.ok()) {
    LOG_ERROR("the members in the snapshot contradict its Raft configuration", {"error", aligned});
  }
  const bool other_version =
      from_v2 && !v2->cluster_version.empty() && v2->cluster_version != stored.cluster_version();
  const std::string conf_state = EncodeConfStateJson(table.conf_state());
  if (table.members == before.members && table.removed == before.removed && !other_version &&
      imported->position.conf_state == conf_state) {
    return absl::OkStatus();
  }
  LOG_INFO("correcting the member records of the received snapshot", {"conf-state", conf_state});
  RETURN_IF_ERROR(ReplaceMembers(table, backend));
  if (other_version) stored.ApplyClusterVersion(v2->cluster_version, backend.batch());
  imported->position.conf_state = conf_state;
  imported->counters.size_in_use_bytes += backend.TakeSizeDelta();
  imported->counters.size_bytes = imported->counters.size_in_use_bytes;
  RETURN_IF_ERROR(backend.Commit(imported->position, imported->counters));
  return backend.Flush();
}

}  // namespace kvorum::server
