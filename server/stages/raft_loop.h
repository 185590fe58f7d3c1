#pragma once
// RaftLoop is the only driver of raft::RawNode. An entry takes this path: Propose -> inbox -> held
// until there is a leader -> RawNode -> Ready -> WalStage -> OnDurable -> Ready -> ApplyStage ->
// OnApplied. An entry that the other members commit first need not wait for OnDurable
// (docs/design/early-apply.md). A write that was provably lost is repeated (sent_proposals.h).
//
// The loop does no disk I/O, so ticks, heartbeats and ReadIndex rounds continue during a WAL sync.
// The leader, term and commit index are published in atomics.
//
// Backpressure: proposals are limited in bytes, both in the inbox and in `held_`, where they wait
// while there is no leader or the log cannot keep up. Proposals over the limit are rejected, and
// held ones fail at their deadline. Peer messages are also limited in bytes, and dropped over the
// limit, which Raft tolerates. Incoming entries are dropped while the in-memory log is over its
// limit and the apply stage is behind. All other inputs are responses, bounded by the loop's own
// output.
//
// Step runs on the stage's thread; the other public methods are thread-safe. While the stage is
// idle, a thread that delivers a proposal, a peer message or a completed sync may run the step
// inline (bounded_queue.h). Output may thus be called on those threads, but never concurrently.
// Follows etcd server/etcdserver/raft.go.

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/threads/bounded_queue.h"
#include "raft/raft.h"
#include "server/conditions.h"
#include "server/own_facts.h"
#include "server/stages/apply_stall.h"
#include "server/stages/commit_delay.h"
#include "server/stages/disk_health.h"
#include "server/stages/early_election.h"
#include "server/stages/heartbeat_echoes.h"
#include "server/stages/held_proposals.h"
#include "server/stages/leader_pause.h"
#include "server/stages/log_retention.h"
#include "server/stages/proposal_filter.h"
#include "server/stages/raft_fence.h"
#include "server/stages/sent_proposals.h"
#include "server/stages/stage.h"
#include "server/stages/wal_stage.h"
#include "server/wait/read_index.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class RaftLoop : public Stage {
 public:
  // Limit for peer messages in the inbox.
  static constexpr int64_t kMessageBytes = 128 << 20;
  // Maximum number of events handled inline. More wake the raft thread, as parallelism then pays
  // off.
  static constexpr size_t kMaxInlineEvents = 2;
  // The entries after a snapshot are retained until its recipient has caught up, and this long.
  static constexpr Duration kSnapshotCatchup = std::chrono::seconds(30);
  // Maximum number of applied entries between two compactions of the in-memory Raft log.
  static constexpr uint64_t kCompactEvery = 100;

  struct Options {
    std::unique_ptr<Random> random;
    std::unique_ptr<raft::MemoryStorage> storage;
    std::unique_ptr<raft::RawNode> node;  // Built on `storage` and `random`.
    Clock* clock = nullptr;
    Duration tick_interval;
    int election_timeout_ticks = 0;          // Must match the node's setting.
    bool pre_vote = false;                   // Must match the node's setting.
    uint64_t catchup_entries = 0;            // Applied entries retained for lagging followers.
    uint64_t compact_every = kCompactEvery;  // In applied entries; at most kCompactEvery.
    LogBounds log_bounds;
  };
  // All must outlive the loop.
  struct Deps {
    WaitList* wait_list = nullptr;
    ReadIndexQueue* read_index = nullptr;
    RequestIdGenerator* request_ids = nullptr;
    const Conditions* conditions = nullptr;  // Optional. The loop reacts to kDiskStalled.
  };
  // These callbacks run on the thread that steps the loop and must not block.
  struct Output {
    std::function<void(WalStage::Append)> append;
    std::function<bool()> log_congested;
    // Returns how many bytes of entries may be applied before their sync. If empty, none are.
    std::function<uint64_t()> max_gap_bytes = {};
    std::function<void(std::vector<LogEntry>)> apply;
    // Returns true while the WAL or the apply stage waits for disk space. Any thread may call it.
    std::function<bool()> disk_full;
    // Returns true while writes are refused to keep a reserve of disk space.
    std::function<bool()> space_low = [] { return false; };
    // Returns true if another voter reports that it serves, and has applied entries after the
    // index. It is called at each tick while this member cannot serve; see ApplyStall.
    std::function<bool(Index)> voter_serves = [](Index) { return false; };
    // Installs a snapshot from the leader that is now durable in the WAL. It must take effect
    // before any entries passed to `apply` later.
    std::function<void(raft::SnapshotPtr)> install;
    std::function<void(std::vector<raft::Message>)> send;
    // Reads entries from the WAL. The result must be passed to RawNode::OnLogRead.
    std::function<void(raft::LogRead)> read_log;
    // Called when this member gains or loses the leadership.
    std::function<void(bool is_leader)> on_leadership;
    // Chooses the next leader when a fault of its disk makes this member give up the leadership.
    SuccessorChoice successor = {};
    // Returns true if this member is configured to leave the leadership to the other voters.
    std::function<bool()> avoids_leadership = [] { return false; };
    // Returns the error for a request that started at `began` and timed out.
    std::function<Error(TimePoint began)> timeout_reason;
    // Called before the process exits because of RawNode::lost_log. It may block.
    std::function<void(const raft::RawNode&)> on_lost_log = [](const raft::RawNode&) {};
  };

  RaftLoop(Options options, const Deps& deps, Output output);

  // ---- Inputs ----
  //
  // Queues a proposal. Returns false if the inbox is full. Waking the loop may be deferred to the
  // caller's WakeupBatch.
  [[nodiscard]] bool Propose(Proposal proposal);
  // Queues proposals that should be adjacent in the Raft log. They are passed to Raft as one batch,
  // but may fail or be lost individually, and are not repeated unless there is only one. The inbox
  // does not limit them, so they must be rare. Returns false after Close.
  [[nodiscard]] bool ProposeTogether(std::vector<Proposal> proposals);
  // Queues a membership change. It fails at its deadline if there was no leader to accept it.
  void ProposeConfChange(ConfChangeProposal proposal);
  // Queues a message from a peer. Returns false, and drops it, if the inbox is full.
  bool Receive(raft::Message message);
  // Runs `work` on the loop's thread, between two events. This is for infrequent operations such as
  // leadership transfers, transport reports and queries of follower progress. `work` must not
  // block. Returns false without running it after Close.
  bool Run(std::function<void(raft::RawNode&)> work);
  // Reports that the transport has delivered, or failed to deliver, a snapshot passed to `send`.
  void OnSnapshotSent(MemberId to, bool ok);
  // Reports that the process of member `id` appears to have exited; see EarlyElection.
  void OnProcessEnded(MemberId id);
  // Takes this member out of every quorum, or lets it return; see RaftFence.
  void SetFenced(bool fenced);
  // A member that abstains neither votes nor campaigns, but follows a leader as usual. Call it
  // before the first Step, or on the loop.
  void SetAbstains(bool abstains);
  // Sets these two OwnFacts. It takes no lock, and the loop reacts by its next tick.
  void SetQuarantine(bool rejected, bool outvoted);
  // Sets OwnFacts::removed, permanently.
  void SetRemoved() { removed_.store(true); }
  // Signals that the ReadIndexQueue has new reads.
  void WakeForReads();
  // Reports completed WAL writes. The calling thread must be allowed to block, because it may apply
  // the newly committed entries inline.
  void OnDurable(WalStage::Durable durable);
  // Reports that the membership change at `index` was applied, or rejected (node ID 0). Calls must
  // be in order and precede OnApplied for `index`.
  void OnConfChange(Index index, raftpb::ConfChange change);
  void OnApplied(Index index);
  // Reports that an entry of a new term is applied. The wait list must already have received the
  // results of all entries before it, or their writes would be applied twice.
  void OnTermApplied(Term term);

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }
  // Closes the inbox, handles the queued events and submits deferred WAL writes. Call it after the
  // last Step.
  void Close();
  // Only the thread that steps the loop may call this.
  const raft::RawNode& node() const { return node_; }

  // ---- Published state ----
  MemberId leader() const { return MemberId(leader_.load(std::memory_order_acquire)); }
  bool is_leader() const { return leader() == id_; }
  // See Server::LeaderWait.
  Duration LeaderWait() const;
  bool fenced() const { return fence_.raised(); }
  bool abstains() const { return abstains_.load(); }
  bool withholds_acks() const { return fence_.WithholdsAcks(facts_.load().ahead); }
  // The leader, the fence, a quarantine, a removal and a full disk are current. The rest is up to
  // one tick old.
  OwnFacts facts() const;
  Index committed() const { return Index(committed_.load(std::memory_order_acquire)); }
  // Returns the first entry that may still be sent to a follower. Earlier ones may be purged.
  Index first_index() const { return Index(first_index_.load(std::memory_order_relaxed)); }
  // A new term can be visible before on_leadership has reported the end of the previous one.
  Term term() const { return Term(term_.load(std::memory_order_acquire)); }
  // If this member is the leader and the only voter, returns an index such that a linearizable read
  // needs no ReadIndex round once that index is applied.
  std::optional<Index> sole_voter_read_point() const;
  // See HeartbeatEchoes.
  TimePoint confirmed_at() const { return echoes_.confirmed_at(); }
  // Returns the time of the last tick. An old value means that the loop is not running.
  TimePoint last_tick() const { return TimePoint(Duration(last_tick_.load())); }
  // Returns true if the loop ticked within three intervals, so its view of the leader is recent.
  bool active(TimePoint now) const { return now - last_tick() < 3 * options_.tick_interval; }

 private:
  struct ReadsWaiting {};
  struct Applied {
    Index index;
  };
  struct ConfChangeApplied {
    Index index;
    raftpb::ConfChange change;
  };
  struct Received {
    raft::Message message;
    int64_t cost = 0;
  };
  using Work = std::function<void(raft::RawNode&)>;
  using Event = std::variant<Proposal, ConfChangeProposal, Received, Work, ReadsWaiting,
                             WalStage::Durable, ConfChangeApplied, Applied>;

  // Handles `events` and the resulting Ready structs. Returns false if there was nothing to do.
  bool Advance(std::vector<Event> events, TimePoint now, bool ticked);
  void Handle(Proposal& proposal) { held_.Hold(std::move(proposal)); }
  void Handle(ConfChangeProposal& proposal) { held_.Hold(std::move(proposal)); }
  void Handle(Received& received);
  bool Takes(const raft::Message& message) const;
  bool PassesFilter(const raft::Message& message);
  bool LogIsOverLimit() const;
  void Handle(Work& work) { work(node_); }
  void Handle(ReadsWaiting&) {}
  void Handle(WalStage::Durable& durable);
  void Handle(ConfChangeApplied& applied);
  void Handle(Applied& applied);
  bool CheckApplied();
  bool WaitsForApplied() const;
  bool ApplyIsBehind() const;

  void FlushDeferred();
  bool TickIfDue(TimePoint now);
  void CheckDisks();
  void UpdateFacts();
  void LimitGap();
  bool Counts() const;
  void CampaignIfSoleVoter();
  EarlyElection::Turn OwnTurn() const;
  void CheckForPause(TimePoint now);
  bool AwaitsLeader() const;
  bool MayPropose() const;
  void ProposeHeld();
  void RequestReadIndex(TimePoint now);
  void HandleReady(raft::Ready ready);
  void OnSoftState(const raft::SoftState& state);
  void WriteReady(raft::Ready& ready);
  void DropRepeatedAcks(raft::Ready& ready);
  bool PromisesNothingNew(const raft::Ready& ready) const;
  void SendDurable(std::vector<raft::Message> messages);
  void HandOutCommitted(std::vector<LogEntry> entries);
  void TrimLog(Index applied);
  void Send(std::vector<raft::Message> messages);
  void SendOne(raft::Message message);
  void Publish();
  Index ReadPoint();

  // Constant after construction.
  const MemberId id_;
  const Options options_;
  const Deps deps_;
  const Output output_;
  raft::MemoryStorage& storage_;
  raft::RawNode& node_;

  BoundedQueue<Event> inbox_;
  std::atomic<int64_t> received_bytes_{0};  // Size of the peer messages in `inbox_`.
  RaftFence fence_;
  std::atomic<bool> removed_{false};
  std::atomic<bool> abstains_{false};
  std::atomic<bool> rejected_{false};

  // Accessed only by the loop.
  TimePoint next_tick_;
  SentProposals pending_;
  HeldProposals held_;
  bool held_waits_ = false;  // The last attempt to propose them was postponed.
  ProposalFilter filter_;
  LeaderPause pause_;
  HeartbeatEchoes echoes_{options_.election_timeout_ticks * options_.tick_interval};
  CommitDelay commit_delay_;
  EarlyElection election_{
      {.pre_vote = options_.pre_vote,
       .heartbeat_interval = options_.tick_interval,
       .election_timeout = options_.election_timeout_ticks * options_.tick_interval}};
  // WAL writes that only advance the commit index. Nothing waits for them, so they are submitted
  // with the next urgent write or at the next tick, which saves a wakeup.
  WalStage::Append deferred_;
  raft::EntryId last_ack_;  // The term and index of the latest append response that accepted.
  DiskStall disk_stall_;
  LeadershipOffers disk_full_ = LeadershipOffers::ForFullDisk();
  LeadershipOffers backend_stall_ =
      LeadershipOffers::ForStalledBackend(options_.election_timeout_ticks);
  ApplyStall apply_stall_{options_.election_timeout_ticks};
  // The health monitor's verdicts, as of the last tick.
  bool wal_stalled_ = false;
  bool backend_stalled_ = false;
  std::map<MemberId, int> snapshots_under_way_;  // The unreported attempts, by recipient.
  TimePoint keep_log_until_;
  bool retry_reads_ = false;
  bool was_leader_ = false;
  bool stepped_ = false;
  LogRetention retention_;
  // The commit index when this member became the leader of a single-member cluster, otherwise 0.
  Index alone_since_;
  Index handed_out_;  // The last entry that is on its way to the apply stage, or has reached it.
  Index noted_applied_;
  Index conf_change_under_way_;                    // Handed out but not yet applied; 0 if none.
  std::vector<raft::Message> messages_held_back_;  // Held until that change is applied.

  // Written by the loop, read by any.
  std::atomic<uint64_t> leader_{0};
  std::atomic<bool> transferred_{false};  // Set before `leader_` is cleared.
  // The time of the last message from a leader, or of this member's last step as the leader.
  std::atomic<TimePoint> led_at_{TimePoint::min()};
  std::atomic<uint64_t> term_{0};
  std::atomic<uint64_t> committed_{0};
  std::atomic<uint64_t> first_index_{0};
  std::atomic<uint64_t> read_point_{0};  // 0 stands for nullopt.
  std::atomic<Duration::rep> last_tick_{0};
  std::atomic<OwnFacts> facts_{OwnFacts()};  // As of the last tick.

  // Apply progress is rarely worth a wakeup, so OnApplied stores it in `applied_` for the next
  // Step. It queues an event only if the loop has set `waits_for_applied_`. Each side writes its
  // own variable before it reads the other's, so no update is missed. The flag is always set during
  // a membership change, because `applied_` is not ordered with respect to queued events.
  std::atomic<uint64_t> applied_{0};
  std::atomic<bool> waits_for_applied_{false};
};

}  // namespace kvorum::server
