#pragma once
// RaftCore holds the Raft state of one member and handles its messages. RawNode is its public API.
//
// Follower, Candidate and Leader are alternatives of one variant, so role-specific state cannot
// outlive its role. A new term or a lost election discards any leadership transfer, pending reads
// and votes.
//
//   raft_core.cc      Construction, role changes, ticks and sending.
//   step.cc           Term and vote handling, which is common to all roles.
//   step_follower.cc  Received appends, heartbeats and snapshots.
//   step_candidate.cc Elections.
//   step_leader.cc    Proposals, and dispatch of responses.
//   reads.cc          The leader's side of linearizable reads.
//   step_down.cc      Leadership transfer and the quorum check.
//   replication.cc    Log replication and commit.
//   early_commit.cc   Commits by a follower, before the leader knows of them.
//   membership.cc     Configuration changes.
//
// Invariants:
//   1. term_ and log_.committed() never decrease.
//   2. A vote does not change within a term.
//   3. A leader never overwrites entries of its own log.
//   4. Only entries of the current term are committed by counting replicas.
//   5. messages_ never holds a response that promises durability.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <variant>
#include <vector>

#include "raft/confchange/changer.h"
#include "raft/config.h"
#include "raft/log.h"
#include "raft/raw_node.h"
#include "raft/read_only.h"
#include "raft/ready.h"
#include "raft/tracker/tracker.h"
#include "raft/types.h"

namespace kvorum::raft {

// The reason for an election. A transfer skips the pre-vote, and members vote in it even if they
// have an active leader.
enum class Campaign : uint8_t { kTimer, kElection, kTransfer };
// The context of a vote request that results from a leadership transfer.
inline constexpr std::string_view kCampaignTransfer = "CampaignTransfer";

struct Follower {
  // Further provisional reads are dropped, and wait for the leader's second response.
  static constexpr size_t kMaxProvisional = 256;

  MemberId leader;                     // 0 if unknown.
  Index announced;                     // The highest index that the leader has announced.
  std::vector<ReadState> provisional;  // Each waits until its index is committed.
};

// A leader's view of one follower's early commits.
struct EarlyCommitter {
  bool reports = false;   // Its latest heartbeat response was a report.
  Index announced;        // It may have committed this far.
  uint64_t reported = 0;  // The highest number that it has echoed in a report.
};

struct Candidate {
  bool pre = false;  // True during the pre-vote.
  quorum::Votes votes;
};

struct Leader {
  MemberId transferee;             // 0 if no transfer is in progress.
  Index pending_conf_index;        // Must be applied before the next configuration change.
  uint64_t uncommitted_bytes = 0;  // Payload proposed but not yet applied.
  ReadOnly reads;
  std::vector<Message> pending_read_index;  // Postponed until the term's first commit.
  std::map<MemberId, EarlyCommitter> early;
  std::deque<Index> barriers;  // The uncommitted entries that must not be announced.
};

class RaftCore {
 public:
  static StatusOr<std::unique_ptr<RaftCore>> Create(const Config& config);
  Status Bootstrap(std::span<const Peer> peers);

  // ---- Inputs (RawNode has already filtered messages from the network) ----
  void Tick();
  void Step(Message m);
  ProposeResult Propose(Message m);
  uint64_t NumberHeartbeats();
  void StepDown();
  void SetMayCampaign(bool may);
  void set_counts(bool counts) { counts_ = counts; }
  void set_announces(bool announces) { announces_ = announces; }
  void OnAppended(AppendAck ack);
  void OnLogRead(uint64_t number, std::optional<std::vector<Entry>> entries);
  void OnApplied(Index index);
  ConfState ApplyConfChange(Index index, const ConfChangeV2& change);

  // ---- Outputs, taken by RawNode ----
  std::vector<Message>& messages() { return messages_; }
  std::vector<Message>& messages_after_append() { return messages_after_append_; }
  std::vector<Message>& self_responses() { return self_responses_; }
  std::vector<ReadState>& read_states() { return read_states_; }
  std::vector<LogRead>& log_reads() { return log_reads_; }
  RaftLog& log() { return log_; }

  // ---- Accessors ----
  const Config& config() const { return config_; }
  Term term() const { return term_; }
  bool counts() const { return counts_; }
  HardState hard_state() const {
    return {.term = term_, .vote = vote_, .commit = log_.committed()};
  }
  SoftState soft_state() const { return {.leader = leader(), .role = role()}; }
  MemberId leader() const;
  Role role() const;
  MemberId transferee() const { return IsLeader() ? lead().transferee : kNone; }
  bool TermBeganByTransfer() const { return transfer_ticks_ > 0; }
  uint64_t uncommitted_bytes() const { return IsLeader() ? lead().uncommitted_bytes : 0; }
  uint64_t confirmed_heartbeats() const { return IsLeader() ? lead().reads.confirmed() : 0; }
  const RaftLog& log() const { return log_; }
  bool HasActiveLeader() const {
    return leader() != kNone && election_elapsed_ < config_.election_timeout_ticks;
  }
  const std::optional<LostLog>& lost_log() const { return lost_log_; }
  const tracker::Config& membership() const { return membership_; }
  const tracker::ProgressMap& progress() const { return progress_; }
  bool IsSoleVoter() const;
  bool HasCommittedInTerm() const;
  MemberId BestTransferee(std::span<const MemberId> but) const;
  bool ConfChangePending() const;

 private:
  explicit RaftCore(const Config& config);
  Status Load();

  // ---- raft_core.cc ----
  bool IsLeader() const { return std::holds_alternative<Leader>(role_); }
  Follower& follow() { return std::get<Follower>(role_); }
  Leader& lead() { return std::get<Leader>(role_); }
  const Leader& lead() const { return std::get<Leader>(role_); }
  tracker::Progress* FindProgress(MemberId id);
  void Reset(Term term);
  void BecomeFollower(Term term, MemberId leader);
  void BecomeCandidate();
  void BecomePreCandidate();
  void BecomeLeader();
  void TickElection();
  void TickLeader();
  bool IsPromotable() const;
  void AppliedTo(Index index);
  // Fills in `from` and `term`, and adds `m` to the appropriate output queue.
  void Send(Message m);

  // ---- step.cc ----
  // Handles a message with a higher term. Returns false if the message must be dropped.
  bool AdmitHigherTerm(const Message& m);
  bool RevealsTransfer(const Message& m) const;
  void RespondToLowerTerm(const Message& m);
  void HandleVoteRequest(const Message& m);

  // ---- step_follower.cc ----
  void StepFollower(Message m);
  void HandleLeaderMessage(Message m);
  void HandleAppend(Message m);
  void HandleHeartbeat(const Message& m);
  void HandleSnapshot(const Message& m);
  bool RestoreSnapshot(const SnapshotPtr& snapshot);
  void ForwardToLeader(Message m);

  // ---- step_candidate.cc ----
  void Hup(Campaign kind);
  void StartCampaign(Campaign kind);
  void StepCandidate(Message m);
  void HandleVoteResponse(const Message& m);

  // ---- step_leader.cc ----
  void StepLeader(Message m);
  ProposeResult ProposeAsLeader(Message m);
  bool AdmitConfChanges(std::vector<Entry>* entries);
  std::string WhyNotNow(const ConfChangeV2& change) const;
  bool AppendEntries(std::vector<Entry> entries);

  // ---- reads.cc ----
  // Returns true if `id` is another voter, and a quorum together with this member.
  bool IsQuorumWith(MemberId id) const;
  void HandleReadIndex(Message m);
  void StartRead(Message m);
  // The response is provisional if `index` is not committed.
  void RespondToRead(const Message& request, Index index);
  void RespondToConfirmedReads();
  void ReleasePendingReadIndex();

  // ---- step_down.cc ----
  void HandleTransferRequest(const Message& m, const tracker::Progress& pr);
  void AbortTransfer();
  void CheckQuorum();

  // ---- replication.cc ----
  void BroadcastAppend();
  void BroadcastHeartbeat();
  void SendAppend(MemberId to) { (void)MaybeSendAppend(to, /*send_if_empty=*/true); }
  // Sends an append or a snapshot to `to`. Returns false if nothing was sent.
  bool MaybeSendAppend(MemberId to, bool send_if_empty);
  void SendEntries(MemberId to, tracker::Progress* pr, std::vector<Entry> entries);
  // Replaces a probe that has had no response, and may still be in transit.
  void RepeatProbe(MemberId to, tracker::Progress* pr);
  // Sends an empty probe and returns true, or requests the evicted entries and returns false.
  bool SendFromDisk(MemberId to, tracker::Progress* pr);
  // Returns true if `entries`, which were read from disk, are consecutive and match the log.
  bool IsOurs(const std::vector<Entry>& entries) const;
  bool MaybeSendSnapshot(MemberId to, tracker::Progress* pr);
  void HandleAppendResponse(const Message& m, tracker::Progress* pr);
  void HandleRejection(const Message& m, tracker::Progress* pr);
  void HandleHeartbeatResponse(const Message& m, tracker::Progress* pr);
  void HandleSnapshotStatus(const Message& m, tracker::Progress* pr);
  // Returns true if the commit index advanced.
  bool MaybeCommit();

  // ---- early_commit.cc ----
  void MaybeAnnounce();
  // Handles the report in a heartbeat response, or its absence.
  void HandleReport(const Message& m, tracker::Progress* pr);
  // On a leader, returns the highest index that any member can have committed in this term.
  Index MaybeCommittedAnywhere() const;
  // Returns true if the leader has committed all that any member had committed when `read` arrived.
  bool KnowsCommitsBefore(const ReadOnly::Request& read) const;
  // Returns true if the follower needs no message to reach the leader's commit index.
  bool HasCommittedEarly(MemberId id, const tracker::Progress& pr) const;
  // Returns the last entry of the current term that is durable together with that term, or 0.
  Index SyncedInTerm() const;
  // Also releases the provisional reads that have been committed by any means.
  void MaybeCommitEarly();
  void HandleReadResponse(const Message& m);

  // ---- membership.cc ----
  confchange::ProgressLimits limits() const;
  // Returns true if `change` can be applied to the current configuration.
  bool CanApply(const ConfChangeV2& change) const;
  confchange::Result Changed(confchange::Result from, const ConfChangeV2& change) const;
  void ForgetSuperseded(Index index);
  ConfState SwitchTo(confchange::Result to);
  void MaybeLeaveJoint();

  template <typename... Args>
  void Trace(TraceLevel level, const Args&... args) const {
    if (!config_.trace) return;
    std::ostringstream line;
    line << HexId(config_.id);
    (line << ... << args);
    config_.trace(level, line.str());
  }

  const Config config_;
  RaftLog log_;

  // These two are persisted in the HardState, together with the commit index of log_.
  Term term_;
  MemberId vote_;
  Term durable_term_;

  std::variant<Follower, Candidate, Leader> role_;
  tracker::Config membership_;
  tracker::ProgressMap progress_;  // Covers every member, but is current only on a leader.

  // A configuration that a received snapshot has replaced. It is kept for batches that were
  // delivered earlier and are still being applied.
  struct Superseded {
    Index by;  // The snapshot's index.
    confchange::Result members;
  };
  std::deque<Superseded> superseded_;

  // Ticks since the last message from a leader or, on a leader, since the last quorum check.
  int election_elapsed_ = 0;
  int heartbeat_elapsed_ = 0;  // Ticks since the last heartbeat, on a leader.
  int randomized_election_timeout_ = 0;
  int transfer_ticks_ = 0;  // Counts down from the start of a term that a transfer began.
  bool may_campaign_ = true;
  bool counts_ = false;
  bool announces_ = false;
  std::optional<LostLog> lost_log_;

  // Outputs since the last Ready.
  std::vector<Message> messages_;
  std::vector<Message> messages_after_append_;
  std::vector<Message> self_responses_;
  std::vector<ReadState> read_states_;
  std::vector<LogRead> log_reads_;
  uint64_t last_log_read_ = 0;
};

}  // namespace kvorum::raft
