#pragma once
// Checkers runs all checks of one simulated run. Raft's safety and the equality of the members'
// states are checked as the cluster reports events. Finish then checks the clients' history against
// the revisions that the members have committed.
//
//   History history(clock);
//   Checkers checkers(&history, options);
//   ... run the cluster and the clients with faults, while checkers.violations() is empty ...
//   checkers.OnFaultsStopped();
//   ... run until every intact member has served a write and a linearizable read of all keys ...
//   checkers.Finish(intact_members, /*extension=*/Duration::zero());

#include <chrono>
#include <memory>
#include <span>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "tests/sim/check/history.h"
#include "tests/sim/check/observer.h"
#include "tests/sim/check/violation.h"

namespace kvorum::mvcc {
class Backend;
}  // namespace kvorum::mvcc

namespace kvorum::sim {

struct CheckOptions {
  // The highest rate of a member's monotonic clock, relative to the true time.
  double max_clock_rate = 1.0;
  // The time after OnFaultsStopped within which every intact member must serve.
  Duration recovery_time = std::chrono::seconds(120);
};

class Checkers final : public Observer {
 public:
  // `history` must outlive the checkers.
  Checkers(History* history, const CheckOptions& options);
  ~Checkers() override;

  void OnStarted(const raft::BasicStatus& recovered) override;
  void OnOpened(MemberId member, uint64_t volume) override;
  void OnServing(MemberId member, ClusterId cluster) override;
  void OnStopped(MemberId member) override;
  void OnWalSurvived(MemberId member, Index commit, std::span<const LogEntry> entries) override;
  void OnRaftStatus(const raft::BasicStatus& status) override;
  void OnLogState(const LogState& log) override;
  void OnMessageSent(const raft::Message& message) override;
  void OnRowChange(const RowChange& change) override;
  void OnStoreCommit(const StoreCommit& commit) override;

  // Compares the keys of a restored backup with the ledger. If a member has committed the same
  // index, it also compares the other buckets, and returns true.
  bool OnRestored(mvcc::Backend& backend);

  // Marks the moment at which all faults have been healed.
  void OnFaultsStopped();
  // Checks the history. `intact` lists the voters that are expected to serve. Each must have
  // completed a put and a linearizable range that began after OnFaultsStopped, within the recovery
  // time plus `extension`.
  void Finish(std::span<const MemberId> intact, Duration extension);
  // Like Finish without the liveness checks, for a run that ends early.
  void CheckSafety();

  // Returns the violations in the order found. Later ones may be consequences of the first.
  const std::vector<Violation>& violations() const;

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace kvorum::sim
