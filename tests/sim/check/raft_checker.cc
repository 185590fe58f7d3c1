#include "tests/sim/check/raft_checker.h"

#include <algorithm>

#include "base/strings.h"

namespace kvorum::sim {
namespace {

// The entries of term 1 are the initial members, which are committed together.
bool ChangesMembership(EntryType type, Term term) {
  return type != EntryType::kNormal && term > Term(1);
}

// The index of a heartbeat or its response is the last entry that the sender has synced.
bool PromisesEntries(raft::MessageType type) {
  using Type = raft::MessageType;
  return type == Type::kAppResp || type == Type::kHeartbeat || type == Type::kHeartbeatResp;
}

std::string DescribeTwoChanges(Index first, Index second, Index commit) {
  return StrCat("membership changes at the indexes ", first.value(), " and ", second.value(),
                ", but the commit index ", commit.value());
}

}  // namespace

void RaftChecker::Report(const char* property, MemberId member, const std::string& problem) {
  found_.push_back({property, StrCat("member ", HexId(member), " ", problem)});
}

void RaftChecker::OnStarted(const raft::BasicStatus& recovered) {
  Member& member = members_[recovered.id];
  const HardState& state = recovered.hard_state;
  if (state.term < member.promised_term) {
    Report("persistence", recovered.id,
           StrCat("restarted in term ", state.term.value(), " after it had responded in term ",
                  member.promised_term.value()));
  }
  if (const auto vote = member.votes.find(state.term);
      vote != member.votes.end() && vote->second != state.vote) {
    Report("persistence", recovered.id,
           StrCat("lost its vote for ", HexId(vote->second), " in term ", state.term.value()));
  }
  if (recovered.last_index < member.acknowledged) {
    Report("persistence", recovered.id,
           StrCat("restarted with a log that ends at ", recovered.last_index.value(),
                  " after it had acknowledged index ", member.acknowledged.value()));
  }
  member.status.reset();
  OnStatus(recovered);
}

void RaftChecker::OnWalSurvived(MemberId member, Index commit, std::span<const LogEntry> entries) {
  std::optional<Index> pending;
  for (const LogEntry& entry : entries) {
    if (entry.index <= commit || !ChangesMembership(entry.type, entry.term)) continue;
    if (pending) {
      return Report("one change at a time", member,
                    "has left a WAL with " + DescribeTwoChanges(*pending, entry.index, commit));
    }
    pending = entry.index;
  }
}

void RaftChecker::OnStatus(const raft::BasicStatus& status) {
  Member& member = members_[status.id];
  const HardState& state = status.hard_state;
  if (member.status) {
    const raft::BasicStatus& last = *member.status;
    if (last.hard_state == state && last.soft_state == status.soft_state &&
        last.last_index == status.last_index) {
      return;
    }
    CheckProgress(member, status);
    // The leader of a later term may replace the entries that are not committed.
    if (state.term > last.hard_state.term) {
      member.acknowledged = std::min(member.acknowledged, last.hard_state.commit);
    }
  }
  if (status.soft_state.role == raft::Role::kLeader) CheckLeader(status);
  committed_[state.term] = std::max(committed_[state.term], state.commit);
  member.status = status;
}

void RaftChecker::CheckProgress(const Member& member, const raft::BasicStatus& status) {
  const HardState& before = member.status->hard_state;
  const HardState& state = status.hard_state;
  if (state.term < before.term || state.commit < before.commit ||
      status.last_index < state.commit) {
    Report("monotonicity", status.id,
           StrCat("went from term ", before.term.value(), " and commit index ",
                  before.commit.value(), " to term ", state.term.value(), " and commit index ",
                  state.commit.value(), ", with last index ", status.last_index.value()));
  }
  if (status.soft_state.role == raft::Role::kLeader && before.term == state.term &&
      member.campaign.term == state.term && before.commit < state.commit &&
      state.commit <= member.campaign.index) {
    Report("commit rule", status.id,
           StrCat("committed index ", state.commit.value(), " as the leader of term ",
                  state.term.value(), ", whose entries begin after index ",
                  member.campaign.index.value()));
  }
}

void RaftChecker::CheckLeader(const raft::BasicStatus& status) {
  const Term term = status.hard_state.term;
  const auto [leader, elected] = leaders_.try_emplace(term, status.id);
  if (leader->second != status.id) {
    Report("election safety", status.id,
           StrCat("leads term ", term.value(), ", as member ", HexId(leader->second), " did"));
  }
  if (!elected) return;
  for (const auto& [earlier, commit] : committed_) {
    // The leader's log also has the first entry of its own term.
    if (earlier >= term || commit < status.last_index) continue;
    return Report(
        "leader completeness", status.id,
        StrCat("leads term ", term.value(), " with a log that ends at ", status.last_index.value(),
               ", but index ", commit.value(), " was committed in term ", earlier.value()));
  }
}

void RaftChecker::OnMessageSent(const raft::Message& message) {
  Member& member = members_[message.from];
  if (message.type == raft::MessageType::kApp) CheckAppend(message);
  if (message.type == raft::MessageType::kVote) {
    member.campaign = {.term = message.term, .index = message.index};
  }
  if (message.reject) return;
  if (message.type == raft::MessageType::kVoteResp) {
    member.promised_term = std::max(member.promised_term, message.term);
    const MemberId first = member.votes.try_emplace(message.term, message.to).first->second;
    if (first != message.to) {
      Report("election safety", message.from,
             StrCat("voted for both ", HexId(first), " and ", HexId(message.to), " in term ",
                    message.term.value()));
    }
  }
  if (PromisesEntries(message.type) && message.index > Index(0)) {
    member.promised_term = std::max(member.promised_term, message.term);
    // A response can leave after the member has moved on to a later term.
    if (member.status && member.status->hard_state.term == message.term) {
      member.acknowledged = std::max(member.acknowledged, message.index);
    }
  }
}

void RaftChecker::CheckAppend(const raft::Message& message) {
  CheckLeaderEntry(message.from, message.term, {.term = message.log_term, .index = message.index});
  Term previous = message.log_term;
  for (const raft::Entry& entry : message.entries) {
    CheckLeaderEntry(message.from, message.term, raft::IdOf(entry));
    const EntryContent content{.previous_term = previous, .type = entry.type, .data = entry.data};
    if (entries_.try_emplace({entry.index, entry.term}, content).first->second != content) {
      Report("log matching", message.from,
             StrCat("sent an entry with index ", entry.index.value(), " and term ",
                    entry.term.value(), " that differs from an earlier one"));
    }
    if (ChangesMembership(entry.type, entry.term)) CheckEarlierChanges(message, raft::IdOf(entry));
    previous = entry.term;
  }
}

// Follows the leader's log backwards, through the entries that any leader has sent.
void RaftChecker::CheckEarlierChanges(const raft::Message& append, raft::EntryId change) {
  Term term = change.term;
  for (Index index = change.index; index > append.commit; index = index - 1) {
    const auto entry = entries_.find({index, term});
    if (entry == entries_.end()) return;
    if (index < change.index && ChangesMembership(entry->second.type, term)) {
      return Report("one change at a time", append.from,
                    "leads with " + DescribeTwoChanges(index, change.index, append.commit));
    }
    term = entry->second.previous_term;
  }
}

void RaftChecker::CheckLeaderEntry(MemberId leader, Term term, raft::EntryId entry) {
  const auto applied = applied_.find(entry.index);
  if (applied == applied_.end() || term < applied->second.committed_by) return;
  if (applied->second.term == entry.term) return;
  Report("leader completeness", leader,
         StrCat("leads term ", term.value(), " with an entry of term ", entry.term.value(),
                " at index ", entry.index.value(), ", where one of term ",
                applied->second.term.value(), " was applied"));
}

// Follows the log backwards, through the entries that any leader has sent. This also covers the
// entries that the member has received in a snapshot, or has applied before a restart.
void RaftChecker::CheckRequests(MemberId member, raft::EntryId last) {
  Term term = last.term;
  for (Index index = last.index;; index = index - 1) {
    const auto found = entries_.find({index, term});
    if (found == entries_.end() || !checked_.insert(index).second) return;
    const EntryContent& entry = found->second;
    term = entry.previous_term;
    if (entry.type != EntryType::kNormal || entry.data.empty()) continue;
    const auto [other, is_new] = requests_.try_emplace(entry.data.view(), index);
    if (is_new) continue;
    Report(
        "at most once", member,
        StrCat("applied the same request at the indexes ", std::min(index, other->second).value(),
               " and ", std::max(index, other->second).value()));
  }
}

void RaftChecker::OnApplied(MemberId member, raft::EntryId entry) {
  const Term highest = committed_.empty() ? entry.term : committed_.rbegin()->first;
  const AppliedEntry first =
      applied_.try_emplace(entry.index, AppliedEntry{entry.term, std::max(highest, entry.term)})
          .first->second;
  if (first.term == entry.term) return CheckRequests(member, entry);
  Report("state machine safety", member,
         StrCat("applied an entry of term ", entry.term.value(), " at index ", entry.index.value(),
                ", where one of term ", first.term.value(), " was applied"));
}

}  // namespace kvorum::sim
