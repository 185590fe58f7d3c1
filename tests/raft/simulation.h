#pragma once
// A deterministic simulation of a cluster. Each seed yields one history, which replays exactly.
//
// Each step performs one small action on one member or link: it delivers, drops or duplicates a
// message, ticks, takes Readys, completes writes, applies a batch, proposes, reads, compacts,
// evicts, reads the log from disk, crashes, partitions, transfers leadership or changes the
// configuration. One member's writes and acknowledgements stay in order, and everything else may be
// reordered.
//
// These invariants are checked throughout:
//   - Election safety: each term has at most one leader, which does not restart within the term.
//   - Log matching: an (index, term) always has the same payload and predecessor on every member.
//   - Leader completeness: a leader's log holds every committed entry.
//   - State machine safety: each index is applied once, in order, and with the same payload.
//   - Terms, votes and commit indexes never regress, and no member votes twice in a term.
//   - A read index covers everything that was committed anywhere before the read was requested.
// A violation fails the test with the seed in its message. Settle() then checks that the cluster
// recovers.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/raft/member.h"

namespace kvorum::raft::testing {

struct SimulationOptions {
  uint64_t seed = 1;
  int voters = 3;
  int spares = 0;  // Extra members that join only through a configuration change.
  bool pre_vote = false;
  bool check_quorum = false;
  bool conf_changes = false;
  // Probabilities in parts per 1,000, by default per step.
  int crash = 4;
  int cut = 4;
  int compact = 3;
  int evict = 6;
  int read_fails = 100;  // Per log read.
  int lose = 50;         // Per message delivery.
  int repeat = 20;       // Per message delivery.
};

class Simulation {
 public:
  explicit Simulation(const SimulationOptions& options);

  void Run(int steps);
  // Stops injecting faults, heals the network, and runs until all members of the final
  // configuration have applied a last proposal. Returns false if they never do.
  bool Settle();

  // Returns the first invariant violation, or an empty string.
  const std::string& breach() const { return breach_; }
  // Returns the state of each member, one per line.
  std::string Describe() const;
  // Event counts, which show whether a run reached interesting states.
  struct Counts {
    int leaders = 0;
    int applied = 0;
    int reads = 0;
    int crashes = 0;
    int snapshots = 0;
    int log_reads = 0;  // Reads that returned entries.
    int changes = 0;
  };
  const Counts& counts() const { return counts_; }

 private:
  struct Committed {
    Term term;
    std::string data;
    friend bool operator==(const Committed&, const Committed&) = default;
  };
  struct Known {
    int restarts = 0;
    Term term;
    MemberId vote;
    Index commit;
  };

  bool Chance(int in_thousand) { return random_->Uniform(1000) < uint64_t(in_thousand); }
  Member& RandomMember();
  void Step();
  void DeliverOne();
  void Deliver(Message m);
  void Propose();
  void ProposeChange();
  void HandOver(Member& m);
  void StartRead();
  void CutSomething();
  void Crash(Member& m);
  void Collect(Member& m);
  void ReadLog(Member& m);

  void Check(Member& m);
  void CheckLeader(const Member& m);
  void CheckCommitted(const Member& m);
  void CheckEntries(const Member& m, const Ready& ready);
  void CheckApplied(const Member& m, const Entry& e);
  void Breach(const std::string& what);

  SimulationOptions options_;
  std::unique_ptr<Random> random_;
  std::map<MemberId, std::unique_ptr<Member>> members_;
  std::vector<Message> in_flight_;
  std::set<std::pair<MemberId, MemberId>> cut_;

  std::map<Term, std::pair<MemberId, int>> leaders_;  // With its restart count.
  std::map<std::pair<Index, Term>, std::pair<Term, std::string>> entries_;  // predecessor, payload
  std::map<Index, Committed> committed_;
  std::map<MemberId, Known> known_;
  std::map<std::string, Index> reads_;  // Maps a context to the minimum valid read index.
  uint64_t next_payload_ = 0;
  std::string breach_;
  Counts counts_;
};

}  // namespace kvorum::raft::testing
