#include "tests/sim/member_probe.h"

#include <algorithm>
#include <utility>

#include "mvcc/watch/watchable_store.h"
#include "raft/raw_node.h"
#include "server/stages/proposal_filter.h"
#include "tests/sim/backend/memory_backend.h"
#include "tests/sim/coverage.h"
#include "tests/sim/scheduler/seeded_scheduler.h"

namespace kvorum::sim {
namespace {

// A state that the server log reports in a message that starts with `prefix`.
struct LoggedState {
  std::string_view prefix;
  CoveragePoint point;
  std::optional<Milestone> milestone = {};
};

LoggedState logged_states[] = {
    {"recovered the Raft log", CoveragePoint("member started"), Milestone::kRecovery},
    {"removed a torn write", CoveragePoint("torn WAL tail repaired"), Milestone::kRecovery},
    {"created a new WAL segment", CoveragePoint("WAL segment cut")},
    {"purged", CoveragePoint("WAL segment or snapshot file purged")},
    {"saved snapshot to disk", CoveragePoint("snapshot recorded in the WAL")},
    {"saved database snapshot", CoveragePoint("snapshot received"), Milestone::kSnapshot},
    {"resuming a snapshot transfer", CoveragePoint("checkpoint transfer resumed")},
    {"cannot send a snapshot as a checkpoint",
     CoveragePoint("checkpoint replaced by a bbolt file")},
    {"applied snapshot", CoveragePoint("snapshot installed"), Milestone::kSnapshot},
    {"Recovering from snapshot backend", CoveragePoint("snapshot installed after a crash")},
    {"cannot fit a second", CoveragePoint("backend removed to fit a snapshot")},
    {"finished scheduled compaction", CoveragePoint("compaction finished"), Milestone::kCompaction},
    {"resume scheduled compaction", CoveragePoint("compaction resumed after a crash")},
    {"completed auto periodic compaction", CoveragePoint("compaction by the auto-compactor")},
    {"message exceeded backend quota", CoveragePoint("quota exceeded")},
    {"auto-maintenance is defragmenting", CoveragePoint("auto-maintenance defragmented")},
    {"auto-maintenance cleared", CoveragePoint("auto-maintenance cleared a NOSPACE alarm")},
    {"finished defragmenting", CoveragePoint("backend defragmented")},
    {"leadership transfer finished", CoveragePoint("leadership transferred")},
    {"WAL writes have stalled", CoveragePoint("WAL stall detected")},
    {"not enough disk space to write the WAL", CoveragePoint("WAL waited for disk space")},
    {"not enough disk space to apply", CoveragePoint("apply stage waited for disk space")},
    {"added member", CoveragePoint("member added"), Milestone::kMembership},
    {"promote member", CoveragePoint("learner promoted"), Milestone::kMembership},
    {"auto-join is bootstrapping", CoveragePoint("auto-join: founded"), Milestone::kRecovery},
    {"auto-join is joining", CoveragePoint("auto-join: joined"), Milestone::kRecovery},
    {"auto-join found damaged", CoveragePoint("auto-join: damage found"), Milestone::kRecovery},
    {"auto-join moved the files", CoveragePoint("auto-join: replaced member became a newcomer")},
    {"auto-join removed a dead", CoveragePoint("auto-join: dead member replaced")},
    {"auto-join removed a drained", CoveragePoint("auto-join: member drained")},
    {"auto-join is transferring", CoveragePoint("auto-join: drained leader moved"),
     Milestone::kMembership},
    {"auto-join no longer", CoveragePoint("auto-join: dead voter returned in time")},
    {"transferring leadership to a member", CoveragePoint("leadership transferred by priority"),
     Milestone::kRecovery},
    {"requesting the leadership", CoveragePoint("leadership claimed by priority")},
    {"auto-join moved the damaged", CoveragePoint("auto-join: damaged files moved aside")},
    {"auto-join discarded", CoveragePoint("auto-join: bootstrap discarded")},
    {"auto-join removed a former", CoveragePoint("auto-join: former member removed")},
    {"auto-join promoted", CoveragePoint("auto-join: learner promoted")},
    {"removed member", CoveragePoint("member removed"), Milestone::kMembership},
};

CoveragePoint leader_elected("leader elected");
CoveragePoint log_truncated("Raft log truncated");
CoveragePoint crash_before_apply("crash between append and apply");
CoveragePoint crash_in_gap("crash between apply and sync");
CoveragePoint read_across_leaders("read index across a leader change");
CoveragePoint read_by_shortcut("read index by the shortcut");
CoveragePoint read_provisional("read index by the shortcut, before its commit");
CoveragePoint announcement_overtook("announcement arrived before its entries");
CoveragePoint batches_forgotten("leader forgot a generation of proposal batches");
CoveragePoint slow_watcher_synced("slow watcher caught up");
CoveragePoint watch_batch_dropped("watch event batch dropped");
CoveragePoint raft_ran_inline("raft loop ran inline");
CoveragePoint apply_ran_inline("apply stage ran inline");

}  // namespace

MemberProbe::MemberProbe(const SeededScheduler* scheduler,
                         std::function<void(Milestone)> on_milestone)
    : scheduler_(*scheduler), on_milestone_(std::move(on_milestone)) {}

void MemberProbe::OnLogLine(std::string_view msg) {
  for (LoggedState& state : logged_states) {
    if (!msg.starts_with(state.prefix)) continue;
    state.point.Hit();
    if (state.milestone) on_milestone_(*state.milestone);
  }
}

void MemberProbe::OnSent(const raft::Message& message, Index synced) {
  using Type = raft::MessageType;
  if (message.type == Type::kApp && scheduler_.task_name() == "wal") raft_ran_inline.Hit();
  if (message.type == Type::kReadIndex && !message.entries.empty())
    read_sent_at_ = scheduler_.Now();
  if (server::ProposalFilter::Announced(message) > 2) batches_forgotten.Hit();
  if (message.type == Type::kVoteResp && !message.reject) on_milestone_(Milestone::kVote);
  if (message.type == Type::kApp && !message.entries.empty() &&
      message.entries.back().index > synced) {
    on_milestone_(Milestone::kUnsyncedAppend);
  }
  if (message.type == Type::kHeartbeat && message.index > Index(0)) {
    on_milestone_(Milestone::kAnnouncement);
  }
  if (message.type == Type::kReadIndexResp && !message.reject && !message.entries.empty()) {
    if (shortcut_ == message.entries[0].data) read_by_shortcut.Hit();
    if (message.log_term != Term(0)) read_provisional.Hit();
  }
}

void MemberProbe::OnReceived(const raft::Message& message) {
  using Type = raft::MessageType;
  if (message.type == Type::kReadIndexResp && !message.reject) read_sent_at_.reset();
  if (message.type == Type::kReadIndex && message.reject && !message.entries.empty()) {
    shortcut_ = message.entries[0].data;
  }
  if (message.type == Type::kHeartbeatResp) shortcut_.reset();
  if (message.type == Type::kHeartbeat) {
    if (message.index > last_index_) announcement_overtook.Hit();
    announced_ = std::max(announced_, message.index);
  }
  told_commit_ = std::max(told_commit_, message.commit);
}

void MemberProbe::OnStoreCommit(const StoreCommit& commit) {
  if (scheduler_.task_name() == "wal") apply_ran_inline.Hit();
  for (const RowChange& change : commit.changes) {
    if (change.bucket == mvcc::Bucket::kMeta && change.key == mvcc::kScheduledCompactKey) {
      on_milestone_(Milestone::kCompaction);
    }
  }
}

void MemberProbe::OnRaftStatus(const raft::BasicStatus& status) {
  if (status.last_index < std::exchange(last_index_, status.last_index)) log_truncated.Hit();
  const MemberId leader = status.soft_state.leader;
  if (leader != raft::kNone && leader != std::exchange(leader_, leader)) {
    constexpr Duration kReadTimeout = std::chrono::seconds(5);
    const std::optional<Duration> sent_at = std::exchange(read_sent_at_, std::nullopt);
    if (sent_at && scheduler_.Now() - *sent_at < kReadTimeout) read_across_leaders.Hit();
  }
  const bool led = std::exchange(leads_, status.soft_state.role == raft::Role::kLeader);
  if (leads_ && !led) {
    leader_elected.Hit();
    on_milestone_(Milestone::kElection);
  }
  const Index commit = status.hard_state.commit;
  if (commit <= std::exchange(commit_, commit)) return;
  if (leads_) {
    on_milestone_(Milestone::kCommit);
  } else if (told_commit_ < commit && commit <= announced_) {
    on_milestone_(Milestone::kEarlyCommit);
  }
}

void MemberProbe::OnWatchStats(const mvcc::WatchStats& stats) {
  if (stats.slow_watchers < slow_watchers_ && stats.watchers >= watchers_) {
    slow_watcher_synced.Hit();
  }
  if (stats.batches_dropped > batches_dropped_) watch_batch_dropped.Hit();
  watchers_ = stats.watchers;
  slow_watchers_ = stats.slow_watchers;
  batches_dropped_ = stats.batches_dropped;
}

void MemberProbe::OnCrash(Index durable, Index applied) {
  if (durable > applied) crash_before_apply.Hit();
  if (durable < applied) crash_in_gap.Hit();
}

}  // namespace kvorum::sim
