#include "server/bootstrap/forced_snapshot.h"

#include <algorithm>
#include <utility>

#include "base/files/copy_file.h"
#include "base/files/durable_dirs.h"
#include "base/files/missing_space.h"
#include "base/files/unused_path.h"
#include "base/strings.h"
#include "mvcc/backend/directory/checkpoint_dir.h"
#include "server/bootstrap/force_new_cluster.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/restored_directory.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"
#include "server/membership/v2_store_json.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::server {
namespace {

// Copies the files whose names end with `suffix`, but no subdirectories or temporary files.
Status CopyFilesOf(Env& env, const std::string& from, const std::string& to,
                   std::string_view suffix) {
  RETURN_IF_ERROR(CreateDurableDirs(env, to));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(from));
  for (const std::string& name : names) {
    if (!name.ends_with(suffix) || name.ends_with(".tmp")) continue;
    ASSIGN_OR_RETURN(const FileInfo file, env.Stat(JoinPath(from, name)));
    if (file.is_directory) continue;
    RETURN_IF_ERROR(CopyWholeFile(env, JoinPath(from, name), JoinPath(to, name)));
  }
  return env.SyncDir(to);
}

class ForcedSnapshotWriter {
 public:
  ForcedSnapshotWriter(const Config& config, Env& env, const ForcedSnapshotOptions& options)
      : config_(config), env_(env), options_(options) {}

  StatusOr<std::string> Run() {
    if (const Status prepared = Prepare(); !prepared.ok()) {
      env_.RemoveAll(partial_copy_).IgnoreError();
      env_.RemoveAll(clone_).IgnoreError();
      return WithContext(prepared, "the member's data is unchanged");
    }
    RETURN_IF_ERROR(Commit(), "the recovery may or may not have taken effect");
    return copy_;
  }

 private:
  Status Prepare() {
    const DirectoryFacts facts = InspectDirectory(env_, paths_);
    const StartPlan plan = PlanStart(facts, config_);
    RETURN_IF_ERROR(plan.refusal);
    if (plan.action != StartAction::kOpen || plan.missing ||
        facts.wal->identity.node != options_.identity.member || facts.wal->last != options_.last) {
      return absl::AbortedError("its files differ from the compared state; repeat the command");
    }
    const std::string& store = facts.backend->dir->path;
    RETURN_IF_ERROR(CopyDirectory(store), "cannot copy the data directory");
    RETURN_IF_ERROR(env_.RemoveAll(clone_));
    RETURN_IF_ERROR(mvcc::CloneCheckpoint(env_, store, clone_));
    wal::Options wal_options;
    wal_options.segment_bytes = config_.log_bounds.segment_bytes;
    wal_options.sync_marks = !config_.unsafe_no_fsync;
    wal_options.keep_data = [](const LogEntry&) { return false; };
    ASSIGN_OR_RETURN(auto log, wal::OpenRepairing(env_, paths_.wal, facts.wal->start, wal_options));
    wal_ = std::move(log.wal);
    RETURN_IF_ERROR(ApplyKeptEntries(*facts.backend->applied, std::move(log.replay)));
    record_.term = ForcedSnapshotTerm(facts.wal->hard_state.term);
    record_.index = options_.last.index + kRecoveryJump;
    RETURN_IF_ERROR(RemoveOthersAndBump());
    // The next start would refuse a damaged checkpoint.
    RETURN_IF_ERROR(mvcc::InspectCheckpoint(env_, clone_, options_.identity).status());
    return options_.before_commit();
  }

  Status CopyDirectory(const std::string& store) {
    RETURN_IF_ERROR(env_.RemoveAll(partial_copy_));
    const std::string member = JoinPath(partial_copy_, "member");
    RETURN_IF_ERROR(CopyFilesOf(env_, paths_.wal, JoinPath(member, "wal"), ".wal"));
    RETURN_IF_ERROR(CopyFilesOf(env_, paths_.snap, JoinPath(member, "snap"), ".snap"));
    RETURN_IF_ERROR(mvcc::CloneCheckpoint(env_, store, member + store.substr(store.rfind('/'))));
    return CopyFilesOf(env_, paths_.member, member, "");
  }

  StatusOr<std::unique_ptr<mvcc::Backend>> OpenClone() {
    return mvcc::OpenBackend({.env = &env_, .directory = clone_, .background_compactions = false});
  }

  Status ApplyKeptEntries(raft::EntryId applied, wal::Replay log) {
    const MemberId self = options_.identity.member;
    const Index committed = std::max(log.hard_state.commit, applied.index);
    RETURN_IF_ERROR(DropOwnRemoval(self, committed, &log.entries));
    wal::RetainedEntries kept{.after = {.index = applied.index, .term = applied.term}};
    for (const LogEntry& entry : log.entries) {
      if (entry.index <= applied.index) continue;
      if (kept.ranges.empty() || kept.ranges.back().term != entry.term) {
        kept.ranges.push_back({.first = entry.index, .term = entry.term});
      }
      kept.ranges.back().end = entry.index + 1;
    }
    if (kept.ranges.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(auto backend, OpenClone());
    return options_.catch_up(self, std::move(backend), kept);
  }

  Status RemoveOthersAndBump() {
    ASSIGN_OR_RETURN(const auto backend, OpenClone());
    Membership membership(options_.identity.member, config_.max_learners);
    RETURN_IF_ERROR(membership.Load(*backend));
    ASSIGN_OR_RETURN(auto changes, ChangesToSingleMember(membership.self(), membership.Table(),
                                                         config_.initial_advertise_peer_urls));
    // This follows the removals, because another member may have had one of the URLs.
    if (!options_.peer_urls.empty()) {
      raftpb::ConfChange& update = changes.emplace_back();
      update.set_type(raftpb::ConfChangeUpdateNode);
      update.set_node_id(membership.self().value());
      update.set_context(
          EncodeMemberJson({.id = membership.self(), .peer_urls = options_.peer_urls}));
    }
    for (const raftpb::ConfChange& change : changes) {
      RETURN_IF_ERROR(membership.ApplyConfChange(change, backend->batch()).status());
    }
    ASSIGN_OR_RETURN(const auto row, backend->Get(mvcc::Bucket::kLocal, mvcc::kCountersKey));
    std::optional<mvcc::Counters> counters = mvcc::Counters::Parse(row.value_or(""));
    if (!counters) return absl::DataLossError("the backend has no counters record");
    if (const auto bump = static_cast<int64_t>(options_.bump_revision); bump > 0) {
      BumpRevision(counters->current_revision + bump, backend->batch(), &*counters);
    }
    counters->size_in_use_bytes += backend->TakeSizeDelta();
    counters->size_bytes = std::max(counters->size_bytes, counters->size_in_use_bytes);
    record_.conf_state = membership.conf_state();
    message_ = MembershipSnapshot(membership, record_.index, record_.term);
    const mvcc::CommitPosition position{.index = record_.index,
                                        .term = record_.term,
                                        .conf_state = EncodeConfStateJson(*record_.conf_state)};
    RETURN_IF_ERROR(backend->Commit(position, *counters));
    return backend->Flush();
  }

  // Only the hard state makes the snapshot valid. A start without it deletes the checkpoint.
  Status Commit() {
    ASSIGN_OR_RETURN(copy_, UnusedPath(env_, JoinPath(paths_.data, "before-recovery"), "-"));
    RETURN_IF_ERROR(env_.Rename(partial_copy_, copy_));
    RETURN_IF_ERROR(env_.SyncDir(paths_.data));
    RETURN_IF_ERROR(env_.Rename(clone_, paths_.received_checkpoint(record_.index)));
    RETURN_IF_ERROR(env_.SyncDir(paths_.member));
    RETURN_IF_ERROR(wal::snap::Snapshotter(env_, paths_.snap).SaveSnap(message_));
    RETURN_IF_ERROR(wal_->SaveSnapshot(record_));
    RETURN_IF_ERROR(wal_->Append({.term = record_.term, .commit = record_.index}, {}));
    RETURN_IF_ERROR(wal_->Close());
    return StateFile(env_, paths_.member, kLostEntriesFile).Remove();
  }

  const Config& config_;
  Env& env_;
  const ForcedSnapshotOptions& options_;
  const DataPaths paths_ = DataPaths::Of(config_);
  const std::string clone_ = paths_.partial_checkpoint();
  const std::string partial_copy_ = JoinPath(paths_.data, "before-recovery.tmp");
  std::string copy_;
  std::unique_ptr<wal::Wal> wal_;
  wal::WalSnapshot record_;
  raftpb::Snapshot message_;
};

}  // namespace

Status CheckForcedSnapshot(Env& env, const DataPaths& paths, Revision current, uint64_t bump) {
  // The other half of the remaining revisions is for the kept entries and for later writes.
  if (bump > static_cast<uint64_t>(INT64_MAX - current.value()) / 2) {
    return absl::InvalidArgumentError("--bump-revision would exceed the maximum revision");
  }
  uint64_t bytes = 32 << 20;  // For the last flushes. The other SST files are only linked.
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(paths.wal));
  for (const std::string& name : names) {
    if (!name.ends_with(".wal")) continue;
    bytes += env.Stat(JoinPath(paths.wal, name)).value_or(FileInfo()).size;
  }
  return WithContext(CheckFreeSpace(env, paths.data, bytes),
                     "free some space for the copy of the data directory");
}

StatusOr<std::string> WriteForcedSnapshot(const Config& config, Env& env,
                                          const ForcedSnapshotOptions& options) {
  return ForcedSnapshotWriter(config, env, options).Run();
}

}  // namespace kvorum::server
