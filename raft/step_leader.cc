// The leader's handling of proposals, and its dispatch of other messages.

#include <absl/strings/str_cat.h>

#include "base/serialize.h"
#include "raft/raft_core.h"

namespace kvorum::raft {
namespace {

// Returns nullopt if the entry is not a configuration change or is malformed. Sets `*ok` to false
// in the second case.
std::optional<ConfChangeV2> ParseConfChange(const Entry& e, bool* ok) {
  *ok = true;
  const std::string_view data = e.data.view();
  ConfChangeV2 v2;
  if (e.type == EntryType::kConfChange) {
    ConfChange v1;
    // Protobuf would keep an unknown change type as an unknown field and report it as "add".
    *ok = ParseMessage(data, &v1) && v1.unknown_fields().empty();
    v2 = confchange::AsV2(v1);
  } else if (e.type == EntryType::kConfChangeV2) {
    *ok = ParseMessage(data, &v2);
  } else {
    return std::nullopt;
  }
  if (!*ok) return std::nullopt;
  return v2;
}

}  // namespace

void RaftCore::StepLeader(Message m) {
  switch (m.type) {
    case MessageType::kProp:
      (void)Propose(std::move(m));
      return;
    case MessageType::kReadIndex:
      HandleReadIndex(std::move(m));
      return;
    default:
      break;
  }
  // The remaining messages concern one member: its responses, or transport reports about it.
  tracker::Progress* pr = FindProgress(m.from);
  if (pr == nullptr) return;
  switch (m.type) {
    case MessageType::kAppResp:
      HandleAppendResponse(m, pr);
      MaybeAnnounce();
      break;
    case MessageType::kHeartbeatResp:
      HandleReport(m, pr);
      HandleHeartbeatResponse(m, pr);
      break;
    case MessageType::kSnapStatus:
      HandleSnapshotStatus(m, pr);
      break;
    case MessageType::kUnreachable:
      // Appends in flight are probably lost, so the leader probes before it resumes streaming.
      if (pr->state() == tracker::ProgressState::kReplicate) pr->BecomeProbe();
      break;
    case MessageType::kTransferLeader:
      HandleTransferRequest(m, *pr);
      break;
    default:
      // Ignores late vote responses, as well as MsgForgetLeader and MsgTimeoutNow, which do not
      // apply to a leader.
      break;
  }
}

// ---- Proposals ----

ProposeResult RaftCore::Propose(Message m) {
  if (m.entries.empty()) return ProposeResult::kInvalid;
  if (IsLeader()) return ProposeAsLeader(std::move(m));
  if (leader() == kNone) return ProposeResult::kNoLeader;
  if (config_.disable_proposal_forwarding) return ProposeResult::kNotForwarded;
  ForwardToLeader(std::move(m));
  return ProposeResult::kOk;
}

ProposeResult RaftCore::ProposeAsLeader(Message m) {
  if (FindProgress(config_.id) == nullptr) return ProposeResult::kNotMember;
  if (lead().transferee != kNone) return ProposeResult::kTransferring;
  if (!AdmitConfChanges(&m.entries)) return ProposeResult::kInvalid;
  if (!AppendEntries(std::move(m.entries))) return ProposeResult::kUncommittedFull;
  BroadcastAppend();
  return ProposeResult::kOk;
}

// Replaces configuration changes that are not allowed now with empty entries. Returns false, with
// the leader's state unchanged, if a change cannot be applied: once committed, it would crash every
// member.
bool RaftCore::AdmitConfChanges(std::vector<Entry>* entries) {
  std::vector<std::pair<size_t, ConfChangeV2>> changes;  // With their positions in `entries`.
  for (size_t i = 0; i < entries->size(); ++i) {
    if ((*entries)[i].type == EntryType::kConfChangeV2 && !config_.allow_conf_change_v2)
      return false;
    bool ok = true;
    std::optional<ConfChangeV2> change = ParseConfChange((*entries)[i], &ok);
    if (!ok) return false;
    if (change) changes.emplace_back(i, *std::move(change));
  }
  const Index pending = lead().pending_conf_index;
  for (const auto& [i, change] : changes) {
    const std::string refusal =
        config_.disable_conf_change_validation ? std::string() : WhyNotNow(change);
    if (!refusal.empty()) {
      Trace(TraceLevel::kInfo, " ignoring conf change at config ", membership_.ToString(), ": ",
            refusal);
      (*entries)[i] = Entry{};
    } else if (config_.disable_conf_change_validation || CanApply(change)) {
      lead().pending_conf_index = log_.LastIndex() + i + 1;
    } else {
      lead().pending_conf_index = pending;
      return false;
    }
  }
  return true;
}

bool RaftCore::ConfChangePending() const {
  return IsLeader() && lead().pending_conf_index > log_.applied();
}

std::string RaftCore::WhyNotNow(const ConfChangeV2& change) const {
  if (ConfChangePending()) {
    return absl::StrCat("possible unapplied conf change at index ",
                        lead().pending_conf_index.value(), " (applied to ", log_.applied().value(),
                        ")");
  }
  const bool joint = membership_.voters.IsJoint();
  const bool leaves = change.changes().empty();
  if (joint && !leaves) return "must transition out of joint config first";
  if (!joint && leaves) return "not in joint state; refusing empty conf change";
  return "";
}

// Assigns terms and indexes to `entries` and appends them. Returns false if that would exceed
// Config::max_uncommitted_bytes.
bool RaftCore::AppendEntries(std::vector<Entry> entries) {
  const uint64_t bytes = PayloadSize(entries);
  uint64_t& uncommitted = lead().uncommitted_bytes;
  // A proposal of any size is accepted if nothing is uncommitted, and empty entries always are.
  if (config_.max_uncommitted_bytes != 0 && uncommitted > 0 && bytes > 0 &&
      uncommitted + bytes > config_.max_uncommitted_bytes) {
    Trace(TraceLevel::kWarning,
          " appending new entries to log would exceed uncommitted entry size "
          "limit; dropping proposal");
    return false;
  }
  uncommitted += bytes;
  Index index = log_.LastIndex();
  for (Entry& e : entries) {
    e.term = term_;
    e.index = ++index;
    if (config_.needs_leader_commit && config_.needs_leader_commit(e)) {
      lead().barriers.push_back(index);
    }
  }
  log_.Append(std::move(entries));
  // The leader's own acknowledgement counts once the entries are durable. One per Ready suffices.
  if (!self_responses_.empty() && self_responses_.back().type == MessageType::kAppResp &&
      self_responses_.back().term == term_) {
    self_responses_.back().index = index;
  } else {
    Send({.type = MessageType::kAppResp, .to = config_.id, .index = index});
  }
  return true;
}

}  // namespace kvorum::raft
