#pragma once
// RaftLoop: the one driver of raft::RawNode. Follow an entry from here: Propose -> inbox -> held
// until there is a leader -> RawNode -> Ready -> WalStage -> OnDurable -> Ready -> ApplyStage ->
// OnApplied.
//
// It never touches a disk and never waits for one, so ticks, heartbeats and read rounds go on while
// a sync is under way. Leader, term and commit index are published in atomics.
//
// Queues. Proposals: bounded in bytes, here and, while there is no leader or the log cannot keep
// up, in `held_`; beyond that Propose says no. A held proposal is given up at its deadline.
// Messages of other members: bounded in bytes; beyond that they are dropped, as raft allows. So are
// entries while those in memory are beyond their bound and cannot be applied.
// Everything else that comes in is bounded by what was sent out.
//
// Threads: Step on the stage, everything else public on any. While the stage is idle, the thread
// that brings a lone proposal or the end of a sync takes the step in its place (bounded_queue.h),
// so Output is called on those, too, one at a time. Follows etcd server/etcdserver/raft.go.

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/bounded_queue.h"
#include "base/clock.h"
#include "raft/raft.h"
#include "server/stages/disk_health.h"
#include "server/stages/held_proposals.h"
#include "server/stages/log_retention.h"
#include "server/stages/stage.h"
#include "server/stages/wal_stage.h"
#include "server/wait/read_index.h"
#include "server/wait/request_id.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

class RaftLoop : public Stage {
 public:
  // Of proposals in the inbox, and again of proposals held.
  static constexpr int64_t kProposalBytes = 64 << 20;
  // Of peers' messages in the inbox.
  static constexpr int64_t kMessageBytes = 128 << 20;
  // More than so many wake the loop's own thread: it then pays to work beside the others.
  static constexpr size_t kStandInEvents = 2;
  // While a snapshot travels, and for so long after, the log behind it is kept for who gets it.
  static constexpr Duration kSnapshotCatchup = std::chrono::seconds(30);
  // Applied entries between two compactions of the log, at most.
  static constexpr uint64_t kCompactEvery = 100;

  struct Options {
    std::unique_ptr<Random> random;
    std::unique_ptr<raft::MemoryStorage> storage;
    std::unique_ptr<raft::RawNode> node;  // made on `storage` and `random`
    Clock* clock = nullptr;
    Duration tick_interval;
    int election_timeout_ticks = 0;          // as the node's
    uint64_t catchup_entries = 0;            // are offered to followers below what is applied
    uint64_t compact_every = kCompactEvery;  // applied entries; no more than that
    LogBounds log_bounds;
  };
  // All must outlive the loop.
  struct Parts {
    WaitList* wait_list = nullptr;
    ReadIndexQueue* read_index = nullptr;
    RequestIdGenerator* request_ids = nullptr;
  };
  // Called on the loop's thread; must not block.
  struct Output {
    std::function<void(WalStage::Append, Wakeup)> append;
    std::function<bool()> log_congested;
    std::function<void(std::vector<LogEntry>)> apply;
    // Whether nothing is applied because the store's disk has no room.
    std::function<bool()> disk_full;
    // A snapshot from the leader is durable in the log: its store is to be built now, before what
    // comes to `apply` next.
    std::function<void(raft::SnapshotPtr)> install;
    std::function<void(std::vector<raft::Message>)> send;
    // To be answered by RawNode::OnLogRead.
    std::function<void(raft::LogRead)> read_log;
    // This member has won or lost the leadership.
    std::function<void(bool is_leader)> on_leadership;
    // The error for a call that began then and got no answer in time.
    std::function<Error(TimePoint began)> timeout_reason;
  };

  RaftLoop(Options options, const Parts& parts, Output output);

  // -- in -----------------------------------------------------------------------------------------
  // False: too many are waiting already. The loop may be woken by the caller's WakeupBatch only.
  [[nodiscard]] bool Propose(Proposal proposal);
  // At `deadline` it is given up if there was no leader to take it.
  void ProposeConfChange(raftpb::ConfChange change, TimePoint deadline);
  // A message of another member, from the network. False: dropped, there are too many already.
  bool Receive(raft::Message message);
  // Runs `work` on the loop's thread, between two events; for what is asked seldom: leadership
  // transfers, reports of the transport, the progress of followers. Must not block. False, with
  // nothing done, after Close.
  bool Run(std::function<void(raft::RawNode&)> work);
  // The transport has finished, or lost, a snapshot that went out by `send`.
  void OnSnapshotSent(MemberId to, bool ok);
  // There are new reads in the ReadIndexQueue.
  void WakeForReads();
  // For a thread that may block: it may go on to apply what this commits.
  void OnDurable(WalStage::Durable durable);
  // The change committed at `index` was applied to the members, or refused (node id 0). In order,
  // before OnApplied of `index`.
  void OnConfChange(Index index, raftpb::ConfChange change);
  void OnApplied(Index index);

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }
  // Does what is queued, takes nothing any more, and hands over what it keeps back. After the last
  // Step.
  void Close();

  // -- published ----------------------------------------------------------------------------------
  MemberId leader() const { return MemberId(leader_.load(std::memory_order_relaxed)); }
  bool is_leader() const { return leader() == id_; }
  Index committed() const { return Index(committed_.load(std::memory_order_acquire)); }
  // The first entry that a follower may still be sent; those before it may leave the disk.
  Index first_index() const { return Index(first_index_.load(std::memory_order_relaxed)); }
  // A reader of a term also sees what on_leadership did when an earlier one ended.
  Term term() const { return Term(term_.load(std::memory_order_acquire)); }
  // Set while this member leads alone: what is applied up to here may be read without a round.
  std::optional<Index> sole_voter_read_point() const;
  // When the loop last ticked; an old one means that it does not run.
  TimePoint last_tick() const { return TimePoint(Duration(last_tick_.load())); }
  // Whether it ticked less than three intervals ago, so would know of another leader.
  bool active(TimePoint now) const { return now - last_tick() < 3 * options_.tick_interval; }
  // Returns true for two election timeouts after a pause in which another leader may have been
  // elected. The loop ticks again before it learns of that leader. Call it after active().
  bool recently_paused(TimePoint now) const {
    return now.time_since_epoch().count() < recently_paused_until_.load();
  }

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

  // False if there was nothing to do.
  bool Advance(std::vector<Event> events, TimePoint now, bool ticked);
  void Handle(Proposal& proposal) { held_.Hold(std::move(proposal)); }
  void Handle(ConfChangeProposal& proposal) { held_.Hold(std::move(proposal)); }
  void Handle(Received& received);
  bool Takes(const raft::Message& message) const;
  void Handle(Work& work) { work(node_); }
  void Handle(ReadsWaiting&) {}
  void Handle(WalStage::Durable& durable);
  void Handle(ConfChangeApplied& applied);
  void Handle(Applied& applied);
  bool LookForApplied();
  bool WaitsForApplied() const;
  bool ApplyIsBehind() const;

  void FlushDeferred();
  bool TickIfDue(TimePoint now);
  void CampaignIfAlone();
  bool AwaitsLeader() const;
  bool MayPropose() const;
  void ProposeHeld();
  void AskReadIndex(TimePoint now);
  void HandleReady(raft::Ready ready);
  void OnSoftState(const raft::SoftState& state);
  void WriteReady(raft::Ready& ready);
  bool PromisesNothingNew(const raft::Ready& ready) const;
  void SendDurable(std::vector<raft::Message> messages);
  void HandOutCommitted(std::vector<LogEntry> entries);
  void TrimLog(Index applied);
  void Send(std::vector<raft::Message> messages);
  void Publish();
  Index ReadPoint();

  // Constant after construction.
  const MemberId id_;
  const Options options_;
  const Parts parts_;
  const Output output_;
  raft::MemoryStorage& storage_;
  raft::RawNode& node_;

  BoundedQueue<Event> inbox_;
  std::atomic<int64_t> received_bytes_{0};  // of messages in it

  // The loop's alone.
  TimePoint next_tick_;
  HeldProposals held_;
  // Writes that nobody waits for, a moved commit index alone: they travel with the next write that
  // somebody waits for, or at the next tick, and cost no wake-up of their own.
  WalStage::Append deferred_;
  DiskStall disk_stall_;
  DiskFull disk_full_;
  int snapshots_under_way_ = 0;
  TimePoint keep_log_until_;
  bool retry_reads_ = false;
  bool was_leader_ = false;
  bool stepped_ = false;
  LogRetention retention_;
  // Committed when this member began to lead without any other; 0: it does not.
  Index alone_since_;
  Index handed_out_;  // to the apply stage, up to here
  Index noted_applied_;
  Index conf_change_under_way_;                    // handed out and not yet applied; 0: none
  std::vector<raft::Message> messages_held_back_;  // meanwhile

  // Written by the loop, read by any.
  std::atomic<uint64_t> leader_{0};
  std::atomic<uint64_t> term_{0};
  std::atomic<uint64_t> committed_{0};
  std::atomic<uint64_t> first_index_{0};
  std::atomic<uint64_t> read_point_{0};  // 0: none, so one number says both
  std::atomic<Duration::rep> last_tick_{0};
  std::atomic<Duration::rep> recently_paused_until_{0};

  // That something was applied is seldom worth a wake-up. So OnApplied leaves it here for the next
  // Step, unless the loop says that it waits for it: then it becomes an event. Either writes its
  // own before it reads the other's, so never do both miss. While a configuration change is under
  // way the loop waits, for what is left here has no place among the events.
  std::atomic<uint64_t> applied_{0};
  std::atomic<bool> waits_for_applied_{false};
};

}  // namespace kvorum::server
