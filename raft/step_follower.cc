// A follower's handling of messages from the leader and of requests that it forwards.

#include <algorithm>

#include "raft/confchange/restore.h"
#include "raft/raft_core.h"

namespace kvorum::raft {
namespace {

// Returns true if the entries are consecutive after the previous entry, and their terms neither
// decrease nor exceed the sender's term.
bool IsWellFormedAppend(const Message& m) {
  EntryId prev{.term = m.log_term, .index = m.index};
  for (const Entry& e : m.entries) {
    if (e.index != prev.index + 1 || e.term < prev.term) return false;
    prev = IdOf(e);
  }
  return prev.term <= m.term;
}

bool Names(const google::protobuf::RepeatedField<uint64_t>& ids, MemberId id) {
  return std::find(ids.begin(), ids.end(), id.value()) != ids.end();
}

}  // namespace

void RaftCore::StepFollower(Message m) {
  switch (m.type) {
    case MessageType::kApp:
    case MessageType::kHeartbeat:
    case MessageType::kSnap:
      election_elapsed_ = 0;
      follow().leader = m.from;
      HandleLeaderMessage(std::move(m));
      break;
    case MessageType::kTransferLeader:
    case MessageType::kReadIndex:
      ForwardToLeader(std::move(m));
      break;
    case MessageType::kProp:
      (void)Propose(std::move(m));
      break;
    case MessageType::kReadIndexResp:
      HandleReadResponse(m);
      break;
    case MessageType::kTimeoutNow:
      Trace(TraceLevel::kInfo, " [term ", term_.value(), "] received MsgTimeoutNow from ",
            HexId(m.from), " and starts an election to get leadership.");
      Hup(Campaign::kTransfer);
      break;
    case MessageType::kForgetLeader:
      role_ = Follower{.leader = kNone};
      break;
    default:
      // Ignores late responses from when this member was a leader or candidate.
      break;
  }
}

void RaftCore::ForwardToLeader(Message m) {
  if (leader() == kNone) return;  // The requester retries.
  m.to = leader();
  Send(std::move(m));
}

void RaftCore::HandleLeaderMessage(Message m) {
  if (m.type == MessageType::kApp) {
    HandleAppend(std::move(m));
  } else if (m.type == MessageType::kHeartbeat) {
    HandleHeartbeat(m);
  } else {
    HandleSnapshot(m);
  }
  MaybeCommitEarly();
}

void RaftCore::HandleAppend(Message m) {
  if (!IsWellFormedAppend(m)) {
    Trace(TraceLevel::kWarning, " dropped a malformed MsgApp from ", HexId(m.from));
    return;
  }
  if (m.index < log_.committed()) {
    // Committed entries always match, so the leader can continue from this commit index.
    Send({.type = MessageType::kAppResp, .to = m.from, .index = log_.committed()});
    return;
  }
  const EntryId prev{.term = m.log_term, .index = m.index};
  if (const auto last = log_.MaybeAppend(prev, std::move(m.entries), m.commit)) {
    Send({.type = MessageType::kAppResp, .to = m.from, .index = *last});
    return;
  }
  // The hint lets the leader skip entries that cannot match. See FindConflictByTerm in log.h.
  const EntryId hint = log_.FindConflictByTerm(std::min(prev.index, log_.LastIndex()), prev.term);
  Send({.type = MessageType::kAppResp,
        .to = m.from,
        .log_term = hint.term,
        .index = prev.index,
        .reject = true,
        .reject_hint = hint.index});
}

void RaftCore::HandleHeartbeat(const Message& m) {
  if (m.commit > log_.LastIndex()) {
    lost_log_ = {.leader = m.from, .commit = m.commit, .last_index = log_.LastIndex()};
    return;
  }
  log_.CommitTo(m.commit);
  if (m.index != Index(0)) {
    follow().announced = std::max(follow().announced, m.index);
    return;
  }
  // The response refers only to what is already durable, so reads do not wait for the disk.
  Send({.type = MessageType::kHeartbeatResp,
        .to = m.from,
        .log_term = counts_ ? term_ : Term(0),
        .index = counts_ ? SyncedInTerm() : Index(0),
        .context = m.context});
}

void RaftCore::HandleSnapshot(const Message& m) {
  if (!m.snapshot || m.snapshot->metadata.term == Term(0) || m.snapshot->metadata.term > m.term) {
    Trace(TraceLevel::kWarning, " dropped a malformed MsgSnap from ", HexId(m.from));
    return;
  }
  const bool restored = RestoreSnapshot(m.snapshot);
  Trace(TraceLevel::kInfo, " [commit: ", log_.committed().value(), "] ",
        restored ? "restored" : "ignored", " snapshot [index: ", m.snapshot->metadata.index.value(),
        ", term: ", m.snapshot->metadata.term.value(), "]");
  Send({.type = MessageType::kAppResp,
        .to = m.from,
        .index = restored ? log_.LastIndex() : log_.committed()});
}

bool RaftCore::RestoreSnapshot(const SnapshotPtr& snapshot) {
  const SnapshotMetadata& meta = snapshot->metadata;
  if (meta.index <= log_.committed()) return false;
  const ConfState& members = meta.conf_state;
  if (!Names(members.voters(), config_.id) && !Names(members.learners(), config_.id) &&
      !Names(members.voters_outgoing(), config_.id)) {
    Trace(TraceLevel::kWarning, " attempted to restore snapshot but it is not in the ConfState");
    return false;
  }
  if (log_.Matches({.term = meta.term, .index = meta.index})) {
    // The log already has the snapshot's entries, so only the commit index advances.
    log_.CommitTo(meta.index);
    return false;
  }
  StatusOr<confchange::Result> restored = confchange::Restore(members, meta.index, limits());
  if (!restored.ok() || !Equivalent(members, restored->config.ToConfState())) {
    Trace(TraceLevel::kWarning, " dropped a snapshot with an invalid ConfState");
    return false;
  }
  superseded_.push_back(
      {.by = meta.index, .members = {.config = membership_, .progress = progress_}});
  log_.Restore(snapshot);
  SwitchTo(*std::move(restored));
  return true;
}

}  // namespace kvorum::raft
