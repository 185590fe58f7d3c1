#pragma once
// CommitChecker follows the highest index that any member has committed. A follower can be the
// first to commit an entry, so no leader need know that index.
//
//   commit quorum  An entry is committed only when a quorum of its leader's voters has synced it.
//   read index     A read index that a follower may accept covers all that was committed when the
//                  follower sent its request.

#include <map>
#include <span>
#include <string>
#include <vector>

#include "raft/types.h"
#include "tests/sim/check/violation.h"

namespace kvorum::sim {

// The log of a running member.
struct LogState {
  MemberId member;
  Term term;
  bool leads = false;
  raft::EntryId synced;
  raft::EntryId committed;
  std::span<const MemberId> voters;  // As the member has applied them.
};

class CommitChecker {
 public:
  // Violations are appended to `found`, which must outlive the checker.
  explicit CommitChecker(Violations* found) : found_(*found) {}

  // See Observer.
  void OnLogState(const LogState& log);
  void OnMessageSent(const raft::Message& message);

 private:
  struct TermState {
    MemberId leader;
    std::vector<MemberId> voters;      // The leader's, when it was last seen leading.
    std::map<MemberId, Index> synced;  // How far each member has synced the leader's log.
  };
  struct Read {
    Term term;  // The follower ignores a response from an earlier one.
    Index committed;
  };

  void NoteSynced(MemberId member, raft::EntryId entry);
  void CheckCommit(const LogState& log);

  Violations& found_;
  Index committed_;
  std::map<Term, TermState> terms_;
  std::map<MemberId, Term> current_terms_;
  std::map<std::string, Read> reads_;  // By context.
};

}  // namespace kvorum::sim
