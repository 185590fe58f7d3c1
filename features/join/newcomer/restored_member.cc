#include "features/join/newcomer/restored_member.h"

#include <memory>
#include <vector>

#include "base/files/durable_dirs.h"
#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "mvcc/store/placeholder_store.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/prebuilt_backend.h"
#include "server/bootstrap/restored_directory.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store_json.h"
#include "wal/segment.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::join {
namespace {

constexpr char kRestoreDirName[] = "restore.tmp";

// The WAL appears atomically. Without its snapshot record, it would start a member that has the
// same Raft log as the other founders but none of their data.
Status CreateWalWithSnapshot(const server::Config& config, Env& env, Clock& clock,
                             const server::ClusterPlan& plan, const wal::WalSnapshot& start) {
  const std::string wal_dir = server::DataPaths::Of(config).wal;
  server::Config staged = config;
  staged.wal_dir = JoinPath(JoinPath(wal_dir, kRestoreDirName), "wal");
  RETURN_IF_ERROR(server::CreateMemberLog(staged, env, clock, plan));
  ASSIGN_OR_RETURN(const auto opened, wal::Wal::Open(env, staged.wal_dir, {}));
  RETURN_IF_ERROR(opened.wal->SaveSnapshot(start));
  RETURN_IF_ERROR(opened.wal->Close());
  ASSIGN_OR_RETURN(const auto segments, wal::ListSegments(env, staged.wal_dir));
  if (segments.size() != 1) return absl::InvalidArgumentError("--initial-cluster is too large");
  const std::string name = segments.front().ToString();
  RETURN_IF_ERROR(env.SyncDir(ParentDir(wal_dir)));
  RETURN_IF_ERROR(env.Rename(JoinPath(staged.wal_dir, name), JoinPath(wal_dir, name)));
  return env.SyncDir(wal_dir);
}

// Only etcd reads this file, after a rollback.
Status WriteFoundersSnapFile(Env& env, const server::DataPaths& paths, MemberId self,
                             const std::vector<raftpb::ConfChange>& additions) {
  server::Membership membership(self);
  mvcc::DiscardingBatch batch;
  for (const raftpb::ConfChange& addition : additions) {
    RETURN_IF_ERROR(membership.ApplyConfChange(addition, batch).status());
  }
  const auto snapshot = server::MembershipSnapshot(membership, Index(additions.size()), Term(1));
  return wal::snap::Snapshotter(env, paths.snap).SaveSnap(snapshot);
}

}  // namespace

std::string RestoreDir(const server::DataPaths& paths) {
  return JoinPath(paths.snap, kRestoreDirName);
}

Status RemoveRestoreFiles(Env& env, const server::DataPaths& paths) {
  for (const std::string& parent : {paths.snap, paths.wal}) {
    const std::string dir = JoinPath(parent, kRestoreDirName);
    if (!env.Exists(dir)) continue;
    RETURN_IF_ERROR(env.RemoveAll(dir));
    RETURN_IF_ERROR(env.SyncDir(parent));
  }
  return absl::OkStatus();
}

Status CreateRestoredMember(const server::Config& config, Env& env, Clock& clock,
                            const server::ClusterPlan& plan, const RestoredFile& file) {
  const server::DataPaths paths = server::DataPaths::Of(config);
  RETURN_IF_ERROR(mvcc::InspectCheckpoint(env, file.path, {}).status(), file.path);
  raftpb::ConfState voters;
  for (const server::MemberInfo& member : plan.members) voters.add_voters(member.id.value());
  const wal::WalSnapshot start{
      .index = Index(plan.members.size()), .term = Term(1), .conf_state = voters};
  RETURN_IF_ERROR(CreateWalWithSnapshot(config, env, clock, plan, start));
  ASSIGN_OR_RETURN(const auto additions,
                   server::ReadRestoredMembers(env, paths, start, /*continues=*/false));
  RETURN_IF_ERROR(WriteFoundersSnapFile(env, paths, plan.self, additions));
  const mvcc::StoreIdentity identity{.cluster = plan.cluster, .member = plan.self};
  RETURN_IF_ERROR(server::CreatePrebuiltBackend(env, paths, identity, start.index,
                                                {.backend = file.path, .bump_to = file.bump_to}));
  RETURN_IF_ERROR(
      server::ImportRestoredDatabase(env, paths, identity, start, additions, /*prebuilt=*/true)
          .status());
  return RemoveRestoreFiles(env, paths);
}

}  // namespace kvorum::join
