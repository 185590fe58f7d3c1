#pragma once
// StateChecker verifies that all members have the same state at the same applied index, also after
// a restart or a snapshot:
//
//   1. The revision, the compacted revision, and the leases, users, roles, members and alarms are
//      equal whenever two commits have the same index.
//   2. The revision does not decrease with the index.
//   3. A backend that is opened has every key revision of the ledger that no compaction has made
//      obsolete, and no other.
//
// The ledger itself compares each key revision as it is written.

#include <cstdint>
#include <map>
#include <string>

#include "raft/types.h"
#include "tests/sim/backend/memory_backend.h"
#include "tests/sim/check/ledger.h"
#include "tests/sim/check/violation.h"

namespace kvorum::sim {

// The member that owns a backend, and the last entry that it has applied.
struct StorePosition {
  MemberId member;
  raft::EntryId applied;
};
StorePosition PositionOf(mvcc::Backend& backend);

class StateChecker {
 public:
  // Violations are appended to `found`. Both arguments must outlive the checker.
  StateChecker(Ledger* ledger, Violations* found) : ledger_(*ledger), found_(*found) {}

  void OnRowChange(const RowChange& change, Moment now);
  void OnCommit(const StoreCommit& commit);
  bool HasStateAt(Index index) const { return states_.contains(index); }

 private:
  struct Summary {
    MemberId member;
    int64_t revision = 0;
    int64_t compacted = 0;
    std::map<mvcc::Bucket, uint32_t> checksums;
  };

  static Summary Summarize(mvcc::Backend& backend, MemberId member);
  void Report(const Summary& state, Index index, const std::string& problem);
  void Compare(const Summary& state, Index index);
  void CheckAllRows(mvcc::Backend& backend, const Summary& state, Index index);

  Ledger& ledger_;
  Violations& found_;
  std::map<Index, Summary> states_;  // The first that was seen at each index.
};

}  // namespace kvorum::sim
