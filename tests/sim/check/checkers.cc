#include "tests/sim/check/checkers.h"

#include <optional>

#include "base/check.h"
#include "tests/sim/check/commit_checker.h"
#include "tests/sim/check/history_checks.h"
#include "tests/sim/check/identity_checker.h"
#include "tests/sim/check/ledger.h"
#include "tests/sim/check/raft_checker.h"
#include "tests/sim/check/state_checker.h"

namespace kvorum::sim {

struct Checkers::State {
  State(History* clients, const CheckOptions& check_options)
      : history(*clients), options(check_options) {}

  void Add(const Violations& more) { found.insert(found.end(), more.begin(), more.end()); }

  History& history;
  const CheckOptions options;
  Violations found;
  Ledger ledger;
  IdentityChecker identities{&found};
  RaftChecker raft{&found};
  CommitChecker commits{&found};
  StateChecker states{&ledger, &found};
  std::optional<Moment> healed;
};

Checkers::Checkers(History* history, const CheckOptions& options)
    : state_(std::make_unique<State>(history, options)) {}

Checkers::~Checkers() = default;

void Checkers::OnStarted(const raft::BasicStatus& recovered) { state_->raft.OnStarted(recovered); }

void Checkers::OnOpened(MemberId member, uint64_t volume) {
  state_->identities.OnOpened(member, volume);
}

void Checkers::OnServing(MemberId member, ClusterId cluster) {
  state_->identities.OnServing(member, cluster);
}

void Checkers::OnStopped(MemberId member) { state_->raft.OnStopped(member); }

void Checkers::OnWalSurvived(MemberId member, Index commit, std::span<const LogEntry> entries) {
  state_->raft.OnWalSurvived(member, commit, entries);
}

void Checkers::OnRaftStatus(const raft::BasicStatus& status) { state_->raft.OnStatus(status); }

void Checkers::OnLogState(const LogState& log) { state_->commits.OnLogState(log); }

void Checkers::OnMessageSent(const raft::Message& message) {
  state_->raft.OnMessageSent(message);
  state_->commits.OnMessageSent(message);
}

void Checkers::OnRowChange(const RowChange& change) {
  state_->states.OnRowChange(change, state_->history.Now());
}

void Checkers::OnStoreCommit(const StoreCommit& commit) {
  const StorePosition position = PositionOf(commit.backend);
  if (position.applied.index > Index(0)) state_->raft.OnApplied(position.member, position.applied);
  state_->states.OnCommit(commit);
}

bool Checkers::OnRestored(mvcc::Backend& backend) {
  const size_t earlier = state_->found.size();
  const bool known = state_->states.HasStateAt(PositionOf(backend).applied.index);
  state_->states.OnCommit({.backend = backend, .changes = {}, .opened = true});
  for (Violation& violation : std::span(state_->found).subspan(earlier)) {
    violation = {"backup", "the restored " + violation.detail};
  }
  return known;
}

void Checkers::OnFaultsStopped() { state_->healed = state_->history.Now(); }

void Checkers::CheckSafety() {
  State& state = *state_;
  state.Add(CheckLinearizability(state.history, state.ledger));
  state.Add(CheckHashes(state.history));
  state.Add(CheckWatches(state.history, state.ledger));
  state.Add(CheckLeases(state.history, state.ledger, state.options.max_clock_rate));
  state.Add(CheckLocks(state.history, state.ledger));
  state.Add(CheckPermissions(state.history, state.ledger));
}

void Checkers::Finish(std::span<const MemberId> intact, Duration extension) {
  CHECK(state_->healed.has_value()) << "OnFaultsStopped must precede Finish";
  CheckSafety();
  state_->Add(CheckLiveness(state_->history, intact, *state_->healed,
                            state_->options.recovery_time + extension));
}

const std::vector<Violation>& Checkers::violations() const { return state_->found; }

}  // namespace kvorum::sim
