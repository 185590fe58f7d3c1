#pragma once
// RawNode is the public API of the Raft core. raft.h describes its contract.

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raft/config.h"
#include "raft/ready.h"
#include "raft/tracker/tracker.h"
#include "raft/types.h"

namespace kvorum::raft {

class RaftCore;
class RaftLog;

enum class [[nodiscard]] ProposeResult : uint8_t {
  kOk,               // Appended locally or forwarded to the leader. It may still be lost.
  kNoLeader,         // No leader is known.
  kTransferring,     // A leadership transfer is in progress. Retry with the new leader.
  kNotMember,        // This leader has been removed from the configuration.
  kUncommittedFull,  // Config::max_uncommitted_bytes would be exceeded.
  kNotForwarded,     // This follower has Config::disable_proposal_forwarding set.
  kInvalid,          // There are no entries, or a configuration change cannot be applied.
};

// The proof that a quorum still follows the leader, for a read at a follower.
enum class ReadProof : bool {
  kByLeader,  // The leader's round of heartbeats. A response shows that the leader has a quorum.
  kWithSelf,  // The terms of this member and the leader, if they are a quorum. That is faster.
};

// Evidence of data loss: according to `leader`, this member has acknowledged entries up to
// `commit`, but its log ends at `last_index`.
struct LostLog {
  MemberId leader;
  Index commit;
  Index last_index;
};

// An initial member of a new cluster. `context` is copied into its ConfChange.
struct Peer {
  MemberId id;
  std::string context;
};

struct BasicStatus {
  MemberId id;
  HardState hard_state;  // The in-memory state, which may be ahead of the WAL.
  SoftState soft_state;
  Index applied;
  Index last_index;
  MemberId transferee;  // 0 if no transfer is in progress.
};

struct NodeStatus : BasicStatus {
  tracker::Config config;
  std::map<MemberId, tracker::Progress> progress;  // Empty except on a leader.
};

class RawNode {
 public:
  // Creates a follower that knows no leader. Returns InvalidArgument or FailedPrecondition if the
  // options, the stored state and the log are inconsistent.
  static StatusOr<std::unique_ptr<RawNode>> Create(const Config& config);
  ~RawNode();
  RawNode(const RawNode&) = delete;
  RawNode& operator=(const RawNode&) = delete;

  // Creates the initial log of a new cluster: one committed AddNode entry per peer, at term 1.
  // Every member must pass the peers in the same order. The entries are delivered through Ready,
  // and the caller applies them like any others. Returns FailedPrecondition if the storage is not
  // empty.
  Status Bootstrap(std::span<const Peer> peers);

  // ---- Inputs. Each may make HasReady() true. ----

  // Advances the logical clock by one tick.
  void Tick();
  // Acts as if the election timeout had expired: starts an election, with a pre-vote if configured,
  // unless this member may not campaign.
  void Campaign();
  // Proposes one normal entry. kOk does not guarantee that the entry will be committed.
  ProposeResult Propose(SharedBytes data);
  // Proposes several entries in order, either all or none. One kApp carries them.
  ProposeResult ProposeBatch(std::vector<SharedBytes> data);
  // Proposes a configuration change. If another change is unapplied or the configuration is joint,
  // an empty entry is appended instead and the result is still kOk, as in etcd's Raft library.
  // Returns kInvalid if the change does not parse or cannot be applied, for example because it
  // removes the last voter.
  ProposeResult ProposeConfChange(const ConfChange& change);
  ProposeResult ProposeConfChange(const ConfChangeV2& change);
  // Processes a message from a peer. Drops local message types, responses from non-members and
  // malformed messages. The caller must check lost_log() afterwards.
  void Step(Message message);
  // Requests an index for a linearizable read. The result appears in Ready::read_states with the
  // same context. The request is silently lost if there is no leader, the leader changes or the
  // network drops it, so the caller must retry after a timeout. It may also get two results.
  void ReadIndex(SharedBytes context, ReadProof proof = ReadProof::kByLeader);
  // Gives the following heartbeats a new number, and returns it. Sends nothing itself. Once
  // confirmed_heartbeats() reaches that number in the same term, no later leader had been elected
  // at the time of this call. Returns 0 unless this member leads other voters.
  uint64_t NumberHeartbeats();
  // Starts a leadership transfer to `target`. A follower forwards the request to the leader. The
  // transfer is aborted if it does not complete within an election timeout.
  void TransferLeader(MemberId target);
  // The transport calls these when it cannot deliver a message to `peer`, and when it has finished
  // sending a snapshot.
  void ReportUnreachable(MemberId peer);
  void ReportSnapshot(MemberId peer, bool ok);
  // Makes a follower forget its leader without changing its term, so that it can grant a vote.
  void ForgetLeader();
  // Makes a leader a follower in the same term, whether or not another member takes over. Does
  // nothing on the only voter, which has no possible successor.
  void StepDown();
  // Passing false abandons a running campaign and prevents new ones, even on MsgTimeoutNow. This is
  // for a member that could not work as leader, for example because its disk is stalled. A current
  // leader remains leader.
  void SetMayCampaign(bool may_campaign);
  // Sets whether this member may count itself towards a quorum, for ReadProof::kWithSelf and for
  // early commits. Pass false, the initial value, while the caller withholds its votes or
  // acknowledgements.
  void SetCounts(bool counts);
  // Sets whether this member, as the leader, lets followers commit early (raft.h, rule 11). That
  // saves their clients a round trip, and costs a message for each sync. It is initially false.
  void SetAnnounces(bool announces);
  // Lets committed entries be delivered before they are durable here (raft.h, rule 5), as long as
  // all entries that are not durable use at most `bytes` of memory. The initial limit is 0.
  void SetMaxUnstableBytes(uint64_t bytes);

  // ---- Outputs and their acknowledgements. ----

  bool HasReady() const;
  // Returns all pending work. No work is returned twice.
  Ready TakeReady();
  // Reports that the write of the Ready that carried `ack` is durable. Call it once per ack, in
  // order.
  void OnAppended(AppendAck ack);
  // Delivers the result of a read from Ready::log_reads: consecutive entries starting at its first
  // index, or nullopt if the read failed. The entries are used only if a follower still needs them
  // and they match the log.
  void OnLogRead(uint64_t number, std::optional<std::vector<Entry>> entries);
  // Reports that the state machine has applied entries up to and including `index`, which must not
  // decrease between calls.
  void OnApplied(Index index);
  // Applies the configuration change committed at `index`. Node ID 0 marks a rejected change.
  // Returns the configuration at `index`, which the caller stores with that index. Call it in
  // order, before OnApplied for the index. If a received snapshot already covers `index`, this only
  // computes the result, and the core keeps the snapshot's configuration.
  ConfState ApplyConfChange(Index index, const ConfChange& change);
  ConfState ApplyConfChange(Index index, const ConfChangeV2& change);

  // ---- Accessors. They are cheap unless noted. ----

  MemberId id() const;
  Term term() const;
  MemberId vote() const;
  MemberId leader() const;
  // Returns true on a leader, and for one election timeout after a message from the leader.
  bool HasActiveLeader() const;
  Role role() const;
  const RaftLog& log() const;
  Index committed() const;
  Index applied() const;
  Index last_index() const;
  // Returns the last index known to be durable here.
  Index stable_index() const;
  // Returns the last committed entry that does not have to wait for this member's disk.
  Index appliable_index() const;
  // On a leader, returns the payload bytes that are proposed but not yet applied. See
  // Config::max_uncommitted_bytes.
  uint64_t uncommitted_bytes() const;
  // On a leader, returns the highest number of a heartbeat that a quorum has echoed, otherwise 0.
  uint64_t confirmed_heartbeats() const;
  MemberId transferee() const;
  // Returns true for one election timeout after a leadership transfer has begun the current term.
  // This is a hint, on which safety must not depend.
  bool TermBeganByTransfer() const;
  // Returns the commit index if this member is the leader and only voter, and has committed an
  // entry in its term. A read is then linearizable as soon as that index is applied.
  std::optional<Index> SoleVoterReadIndex() const;
  // Returns the best target for a leadership transfer, or 0 if there is none or this member is not
  // the leader. It considers the other incoming voters, except those in `but`, that have responded
  // since the last quorum check or, failing that, in the interval before it. The longest log wins,
  // and then the lowest ID. If that member is down, TransferLeader aborts after an election
  // timeout.
  MemberId BestTransferee(std::span<const MemberId> but = {}) const;
  // Set when Step detects that this member's log was truncated, wiped or rolled back. The member
  // has then lost acknowledged entries, so the caller must exit without taking another Ready.
  const std::optional<LostLog>& lost_log() const;
  // Returns true on a leader if an earlier configuration change may be unapplied, so that a new one
  // would become an empty entry. A later OnApplied clears the condition.
  bool ConfChangePending() const;
  const tracker::Config& config() const;
  ConfState conf_state() const;
  // Returns true if this member is a voter or learner in the current configuration.
  bool IsMember() const;
  bool IsLearner() const;
  // Returns the last entry that every member has acknowledged, or nullopt except on a leader.
  std::optional<Index> ReplicatedToAll() const;
  BasicStatus GetBasicStatus() const;
  // Not cheap: copies the progress of every member.
  NodeStatus GetStatus() const;

 private:
  explicit RawNode(std::unique_ptr<RaftCore> core);
  AppendAck MakeAppendAck(const Ready& ready);

  std::unique_ptr<RaftCore> core_;
  SoftState previous_soft_state_;
  HardState previous_hard_state_;
};

}  // namespace kvorum::raft
