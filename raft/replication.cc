// The leader's side of log replication: sending appends, handling responses and committing.

#include <algorithm>

#include "raft/raft_core.h"

namespace kvorum::raft {

using tracker::Progress;
using tracker::ProgressState;

// Maximum size of the entries in a repeated probe.
constexpr uint64_t kRepeatedProbeBytes = 1 << 10;

// ---- Sending ----

void RaftCore::BroadcastAppend() {
  for (auto& [id, pr] : progress_) {
    if (id != config_.id) MaybeSendAppend(id, /*send_if_empty=*/!HasCommittedEarly(id, pr));
  }
}

void RaftCore::BroadcastHeartbeat() {
  const SharedBytes context = lead().reads.HeartbeatContext();
  for (auto& [id, pr] : progress_) {
    if (id == config_.id) continue;
    // Caps the commit index at the follower's match index, because its later entries may differ.
    const Index commit = std::min(pr.match(), log_.committed());
    Send({.type = MessageType::kHeartbeat, .to = id, .commit = commit, .context = context});
    pr.SentCommit(commit);
  }
}

bool RaftCore::MaybeSendAppend(MemberId to, bool send_if_empty) {
  Progress* pr = FindProgress(to);
  if (pr->IsPaused()) return false;
  if (!log_.TermAt(pr->next() - 1)) return MaybeSendSnapshot(to, pr);
  std::vector<Entry> entries;
  // When the window is full, only an empty append is sent. Its response reveals lost messages.
  if (pr->state() != ProgressState::kReplicate || !pr->inflights().Full()) {
    if (log_.IsOnDisk(pr->next())) return SendFromDisk(to, pr);
    auto found = log_.Entries(pr->next(), config_.max_message_bytes);
    if (!found) return MaybeSendSnapshot(to, pr);
    entries = std::move(*found);
  }
  if (entries.empty() && !send_if_empty) return false;
  SendEntries(to, pr, std::move(entries));
  return true;
}

void RaftCore::SendEntries(MemberId to, Progress* pr, std::vector<Entry> entries) {
  const size_t count = entries.size();
  const uint64_t bytes = PayloadSize(entries);
  const Index prev = pr->next() - 1;
  Send({.type = MessageType::kApp,
        .to = to,
        .log_term = log_.TermAt(prev).value(),
        .index = prev,
        .entries = std::move(entries),
        .commit = log_.committed()});
  pr->SentEntries(count, bytes);
  pr->SentCommit(log_.committed());
}

// Heartbeats overtake appends. On a slow link, repeating a large probe for each heartbeat response
// would queue copies faster than the link delivers them. An empty probe finds the position too.
void RaftCore::RepeatProbe(MemberId to, Progress* pr) {
  std::optional<std::vector<Entry>> entries;
  if (log_.TermAt(pr->next() - 1) && !log_.IsOnDisk(pr->next())) {
    entries = log_.Entries(pr->next(), std::min(config_.max_message_bytes, kRepeatedProbeBytes));
  }
  if (!entries || entries->empty()) {
    SendAppend(to);
    return;
  }
  if (PayloadSize(*entries) > kRepeatedProbeBytes) entries->clear();
  SendEntries(to, pr, *std::move(entries));
  pr->set_flow_paused(true);
}

bool RaftCore::SendFromDisk(MemberId to, Progress* pr) {
  if (pr->state() == ProgressState::kProbe) {
    // Probes with an empty append, so that the disk is read only once the position is known.
    SendEntries(to, pr, {});
    pr->set_flow_paused(true);
    return true;
  }
  const Index first = pr->next();
  pr->set_log_read(++last_log_read_);
  log_reads_.push_back({.number = last_log_read_,
                        .to = to,
                        .first = first,
                        .end = log_.EndOnDisk(first),
                        .term = log_.TermAt(first).value(),
                        .max_bytes = config_.max_message_bytes});
  return false;
}

bool RaftCore::IsOurs(const std::vector<Entry>& entries) const {
  for (size_t i = 0; i < entries.size(); ++i) {
    if (entries[i].index != entries[0].index + i || !log_.Matches(IdOf(entries[i]))) return false;
  }
  return true;
}

void RaftCore::OnLogRead(uint64_t number, std::optional<std::vector<Entry>> entries) {
  const auto reader = std::find_if(progress_.begin(), progress_.end(), [&](const auto& member) {
    return member.second.log_read() == number;
  });
  if (number == 0 || reader == progress_.end()) return;  // The read has been superseded.
  auto& [to, pr] = *reader;
  pr.set_log_read(0);
  const bool found = entries && !entries->empty();
  // A response to an earlier append may have shown that the follower has some of these entries.
  if (found) std::erase_if(*entries, [next = pr.next()](const Entry& e) { return e.index < next; });
  // The log may have been compacted during the read.
  if (!found || !IsOurs(*entries) || !log_.TermAt(pr.next() - 1)) {
    Trace(TraceLevel::kWarning, " cannot read the Raft log from index ", pr.next().value(), " for ",
          HexId(to), "; it needs a snapshot");
    MaybeSendSnapshot(to, &pr);
    return;
  }
  if (!entries->empty() && entries->front().index == pr.next()) {
    SendEntries(to, &pr, *std::move(entries));
  }
  while (MaybeSendAppend(to, /*send_if_empty=*/false)) {
  }
}

bool RaftCore::MaybeSendSnapshot(MemberId to, Progress* pr) {
  // Snapshots are expensive, so none is sent to a follower that may be down.
  if (!pr->recent_active()) return false;
  SnapshotPtr snapshot = log_.CurrentSnapshot();
  if (!snapshot) return false;
  const Index index = snapshot->metadata.index;
  if (index == Index(0)) return false;  // Nothing was compacted, so no snapshot is needed.
  Trace(TraceLevel::kInfo, " [firstindex: ", log_.FirstIndex().value(),
        ", commit: ", log_.committed().value(), "] sent snapshot[index: ", index.value(),
        ", term: ", snapshot->metadata.term.value(), "] to ", HexId(to), " [", pr->ToString(), "]");
  pr->BecomeSnapshot(index);
  Send({.type = MessageType::kSnap, .to = to, .snapshot = std::move(snapshot)});
  return true;
}

// ---- Responses ----

void RaftCore::HandleAppendResponse(const Message& m, Progress* pr) {
  pr->set_recent_active(true);
  if (m.reject) {
    HandleRejection(m, pr);
    return;
  }
  // A follower cannot acknowledge more entries than the leader has.
  if (m.index > log_.LastIndex()) return;
  const bool news = pr->MaybeUpdate(m.index);
  // A response that repeats the known match index also completes a probe.
  if (!news && !(pr->match() == m.index && pr->state() == ProgressState::kProbe)) return;
  switch (pr->state()) {
    case ProgressState::kProbe:
      pr->BecomeReplicate();
      break;
    case ProgressState::kSnapshot:
      // The follower can continue from the log, whatever the outcome of the snapshot.
      if (pr->match() + 1 >= log_.FirstIndex()) pr->BecomeReplicate();
      break;
    case ProgressState::kReplicate:
      pr->FreeInflightsUpTo(m.index);
      break;
  }
  const bool self = m.from == config_.id;
  if (MaybeCommit()) {
    BroadcastAppend();
  } else if (!self && pr->CanBumpCommit(log_.committed()) && !HasCommittedEarly(m.from, *pr)) {
    SendAppend(m.from);
  }
  if (self) return;
  // The window may now have capacity for several messages.
  while (MaybeSendAppend(m.from, /*send_if_empty=*/false)) {
  }
  if (m.from == lead().transferee && pr->match() == log_.LastIndex()) {
    Send({.type = MessageType::kTimeoutNow, .to = m.from});
  }
}

void RaftCore::HandleRejection(const Message& m, Progress* pr) {
  Index next_probe = m.reject_hint;
  // Skips all of the leader's entries whose term is higher than the follower's term at the hint.
  if (m.log_term > Term(0)) next_probe = log_.FindConflictByTerm(m.reject_hint, m.log_term).index;
  if (!pr->MaybeDecrease(m.index, next_probe)) return;
  if (pr->state() == ProgressState::kReplicate) pr->BecomeProbe();
  SendAppend(m.from);
}

void RaftCore::HandleHeartbeatResponse(const Message& m, Progress* pr) {
  pr->set_recent_active(true);
  const bool probing = pr->state() == ProgressState::kProbe;
  const bool probe_pending = probing && pr->IsPaused();
  pr->set_flow_paused(false);
  if (probe_pending) {
    RepeatProbe(m.from, pr);
  } else if (probing || pr->match() < log_.LastIndex()) {
    SendAppend(m.from);  // This append also lets a follower report missed messages.
  }
  if (m.context.empty()) return;
  lead().reads.ReceiveAck(m.from, m.context);
  RespondToConfirmedReads();
}

void RaftCore::HandleSnapshotStatus(const Message& m, Progress* pr) {
  if (pr->state() != ProgressState::kSnapshot) return;
  if (m.reject) pr->ForgetPendingSnapshot();
  pr->BecomeProbe();
  // The snapshot is either not yet installed, or has failed and should not be retried immediately.
  // In both cases, the next append or heartbeat response resumes replication.
  pr->set_flow_paused(true);
}

// ---- Committing ----

bool RaftCore::MaybeCommit() {
  const Index index = tracker::Committed(membership_, progress_);
  // Entries of earlier terms commit only with an entry of this term (Raft paper, figure 8).
  if (!log_.MaybeCommit({.term = term_, .index = index})) return false;
  ReleasePendingReadIndex();
  if (lead().reads.waiting() > 0) RespondToConfirmedReads();
  return true;
}

}  // namespace kvorum::raft
