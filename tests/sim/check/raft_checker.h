#pragma once
// RaftChecker verifies the safety properties of Raft (figure 3 of the paper) and the rules on which
// they rest, from the states and messages of the members:
//
//   election safety       A term has at most one leader, and a member votes once per term.
//   log matching          Entries with the same index and term are equal, and so are the terms of
//                         their predecessors.
//   leader completeness   A leader has every entry that was committed in an earlier term.
//   state machine safety  All members apply the same entry at an index.
//   commit rule           A leader commits only up to an entry of its own term.
//   monotonicity          The term and the commit index of a running member never decrease.
//   persistence           A restart keeps the votes, and the entries that were acknowledged,
//                         announced or reported as synced.
//   one change at a time  A log holds at most one membership change above its commit index, on a
//                         leader and after a crash. Otherwise two quorums need not overlap.
//   at most once          No request is applied at two indexes, whichever members applied them.

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "raft/raw_node.h"
#include "tests/sim/check/violation.h"

namespace kvorum::sim {

class RaftChecker {
 public:
  // Violations are appended to `found`, which must outlive the checker.
  explicit RaftChecker(Violations* found) : found_(*found) {}

  // See Observer.
  void OnStarted(const raft::BasicStatus& recovered);
  void OnStopped(MemberId member) { members_[member].status.reset(); }
  void OnWalSurvived(MemberId member, Index commit, std::span<const LogEntry> entries);
  void OnStatus(const raft::BasicStatus& status);
  void OnMessageSent(const raft::Message& message);
  // The backend of `member` holds the state after `entry`.
  void OnApplied(MemberId member, raft::EntryId entry);

 private:
  struct Member {
    std::optional<raft::BasicStatus> status;  // Absent while the member is down.
    std::map<Term, MemberId> votes;           // The votes that it has sent.
    raft::EntryId campaign;  // The term of its last vote request, and its last index then.
    Term promised_term;      // The highest term in which it has voted or acknowledged entries.
    Index acknowledged;      // A prefix of its log that it has acknowledged and may not lose.
  };
  struct EntryContent {
    Term previous_term;
    EntryType type = EntryType::kNormal;
    SharedBytes data;

    friend bool operator==(const EntryContent&, const EntryContent&) = default;
  };
  struct AppliedEntry {
    Term term;
    Term committed_by;  // The entry was committed in this term or an earlier one.
  };

  void Report(const char* property, MemberId member, const std::string& problem);
  void CheckProgress(const Member& member, const raft::BasicStatus& status);
  void CheckLeader(const raft::BasicStatus& status);
  void CheckAppend(const raft::Message& message);
  // Checks that `append` commits every membership change that precedes `change`.
  void CheckEarlierChanges(const raft::Message& append, raft::EntryId change);
  // Checks that the leader of `term` has no other entry at an index that was applied.
  void CheckLeaderEntry(MemberId leader, Term term, raft::EntryId entry);
  // Checks that the requests in the log up to `last`, which is applied, are all different.
  void CheckRequests(MemberId member, raft::EntryId last);

  Violations& found_;
  std::map<MemberId, Member> members_;
  std::map<Term, MemberId> leaders_;
  std::map<Term, Index> committed_;  // The highest commit index of any member in each term.
  std::map<std::pair<Index, Term>, EntryContent> entries_;
  std::map<Index, AppliedEntry> applied_;
  std::set<Index> checked_;  // The entries that CheckRequests has seen.
  // The applied requests, including their IDs. The keys point into `entries_`.
  std::map<std::string_view, Index> requests_;
};

}  // namespace kvorum::sim
