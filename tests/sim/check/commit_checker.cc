#include "tests/sim/check/commit_checker.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "base/strings.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

CoveragePoint follower_ahead("follower committed ahead of the leader");

}  // namespace

void CommitChecker::OnLogState(const LogState& log) {
  current_terms_[log.member] = log.term;
  NoteSynced(log.member, log.synced);
  if (log.leads) terms_[log.term].leader = log.member;
  // The entries of term 1 are the initial members, which each founder commits by itself.
  if (log.committed.index > committed_ && log.committed.term > Term(1)) {
    committed_ = log.committed.index;
    CheckCommit(log);
  }
  if (log.leads) terms_[log.term].voters.assign(log.voters.begin(), log.voters.end());
}

void CommitChecker::NoteSynced(MemberId member, raft::EntryId entry) {
  Index& synced = terms_[entry.term].synced[member];
  synced = std::max(synced, entry.index);
}

// The first commit of an index is always of an entry of the term in which it happens.
void CommitChecker::CheckCommit(const LogState& log) {
  TermState& term = terms_[log.committed.term];
  const auto is_quorum_of = [&](std::span<const MemberId> voters) {
    const auto has_synced = [&](MemberId id) { return term.synced[id] >= log.committed.index; };
    return static_cast<size_t>(std::ranges::count_if(voters, has_synced)) > voters.size() / 2;
  };
  const bool by_leader = log.member == term.leader;
  if (!by_leader) follower_ahead.Hit();
  // A leader may have applied a membership change since its last report.
  if (is_quorum_of(term.voters) || (by_leader && is_quorum_of(log.voters))) return;
  found_.push_back(
      {"commit quorum",
       StrCat("member ", HexId(log.member), " committed index ", log.committed.index.value(),
              " of term ", log.committed.term.value(), ", which no quorum had synced")});
}

void CommitChecker::OnMessageSent(const raft::Message& message) {
  using Type = raft::MessageType;
  // An acknowledgement can leave before the member's Raft loop has learned of the sync.
  if (message.type == Type::kAppResp && !message.reject) {
    NoteSynced(message.from, {.term = message.term, .index = message.index});
  }
  if (message.entries.size() != 1) return;
  const std::string_view context = message.entries[0].data.view();
  if (message.type == Type::kReadIndex) {
    reads_.try_emplace(std::string(context),
                       Read{.term = current_terms_[message.from], .committed = committed_});
  }
  if (message.type != Type::kReadIndexResp || message.reject) return;
  const auto read = reads_.find(std::string(context));
  if (read == reads_.end() || message.term < read->second.term) return;
  if (message.index >= read->second.committed) return;
  found_.push_back(
      {"read index", StrCat("member ", HexId(message.from), " sent the read index ",
                            message.index.value(), " to member ", HexId(message.to), ", but index ",
                            read->second.committed.value(), " was committed before the request")});
}

}  // namespace kvorum::sim
