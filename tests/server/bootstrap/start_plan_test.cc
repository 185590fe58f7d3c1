// Enumerates the combinations of facts about a directory, and checks the invariants of each plan.

#include "server/bootstrap/start_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"

namespace kvorum::server {
namespace {

// Makes every sequence of choices once, in depth-first order.
class Enumerator {
 public:
  template <typename T>
  T Pick(std::initializer_list<T> values) {
    if (depth_ == choices_.size()) choices_.push_back({.taken = 0, .count = values.size()});
    return values.begin()[choices_[depth_++].taken];
  }
  bool Flip() { return Pick({false, true}); }
  bool Next() {
    depth_ = 0;
    while (!choices_.empty() && ++choices_.back().taken == choices_.back().count)
      choices_.pop_back();
    return !choices_.empty();
  }
  std::string ToString() const {
    std::string text = "choices ";
    for (const Choice& choice : choices_) StrAppend(&text, choice.taken);
    return text;
  }

 private:
  struct Choice {
    size_t taken;
    size_t count;
  };
  std::vector<Choice> choices_;
  size_t depth_ = 0;
};

// A directory whose WAL has the entries (first, last], and its last snapshot record at `start`.
class ModelDirectory {
 public:
  using Origin = DatabaseFacts::Origin;

  explicit ModelDirectory(Enumerator& all) : all_(all) {
    AddWal();
    if (all_.Flip()) AddBackend();
    if (all_.Flip()) facts_.other_stores.push_back({.path = "other", .flushed = Flushed()});
    if (wal_.start > 0 && all_.Flip()) AddReceived();
    if (all_.Flip()) AddDatabase();
  }
  const DirectoryFacts& facts() const { return facts_; }

  // Returns the invariant that `plan` breaks, or "".
  std::string Violation(const StartPlan& plan) const {
    if (plan.refusal.ok() == (plan.action == StartAction::kRefuse)) return "a refusal has a cause";
    if (!plan.refusal.ok()) return "";
    if (plan.action == StartAction::kCreate &&
        (facts_.backend || facts_.database || wal_.committed)) {
      return "only a directory without a member gets a new one";
    }
    const std::optional<Index> source = SourceOf(plan);
    if (!source) return "the source is verified";
    if (!Continues(*source).ok()) return "the WAL continues the source";
    if (plan.missing.has_value() != (*source < Index(wal_.start))) return "a gap is replayed";
    if (restored() && *source != Index(wal_.start)) return "a restore is not replayed from its WAL";
    const bool from_file =
        plan.action == StartAction::kImport || plan.action == StartAction::kTakeOver;
    const bool foreign = facts_.database && facts_.database->origin == Origin::kForeign;
    const auto survives = [&](const std::string& path, const StatusOr<Index>& applied) {
      if (std::ranges::count(plan.kept_stores, path) > 0) return true;
      // The history of a foreign file need not contain any entry of a backend.
      return applied.ok() && *applied <= Index(from_file && foreign ? 0 : wal_.last);
    };
    for (const StoreDirFacts& dir : facts_.other_stores) {
      if (!survives(dir.path, dir.flushed)) return "the entries of another backend survive";
    }
    // A rollback keeps all files of the backend.
    if (const auto& backend = facts_.backend; backend && backend->dir && !plan.rollback) {
      const auto applied = backend->applied.ok() ? backend->applied->index : backend->dir->flushed;
      if (!survives("current", applied)) return "the entries of the backend survive";
      if (absl::IsFailedPrecondition(backend->applied.status()) &&
          !survives("current", backend->applied.status())) {
        return "the backend of another member survives";
      }
    }
    if (from_file) return plan.deletes_database ? "the source is not deleted" : "";
    if (!facts_.database) return "";
    // The running member deletes the file, even if the plan does not.
    const std::optional<raft::EntryId>& file = facts_.database->applied;
    if (!file || file->index > Index(wal_.last)) return "the entries of the bbolt file survive";
    const bool superseded = plan.action == StartAction::kInstall && file->index < *source;
    return foreign && !superseded ? "only a leader's later snapshot replaces a foreign file" : "";
  }

 private:
  struct WalShape {
    uint64_t first = 0, start = 0, last = 0;
    bool only_founders = false, committed = false;
  };
  static raft::EntryId At(Index index) { return {.term = Term(2), .index = index}; }
  static Status Damage() { return absl::DataLossError("damaged"); }
  static Status IoError() { return absl::InternalError("I/O error"); }
  static Status Foreign() { return absl::FailedPreconditionError("another member"); }

  bool restored() const { return wal_.only_founders && wal_.start > 0; }
  // These indexes are before, at and after each bound of each WAL.
  Index AnyIndex() { return Index(all_.Pick<uint64_t>({0, 3, 15, 20, 30, 40})); }
  StatusOr<Index> Flushed() {
    return all_.Pick<StatusOr<Index>>({Index(0), Index(3), Index(40), IoError()});
  }
  Continuation Continues(Index index) const {
    if (index < Index(wal_.first) || index > Index(wal_.last)) return absl::NotFoundError("gap");
    if (index >= Index(wal_.start)) return std::nullopt;
    return wal::RetainedEntries{.after = {.index = index}};
  }

  void AddWal() {
    if (all_.Flip()) return;
    wal_ = all_.Pick<WalShape>({{.only_founders = true},
                                {.last = 3, .only_founders = true, .committed = true},
                                {.start = 3, .last = 3, .only_founders = true, .committed = true},
                                {.last = 30, .committed = true},
                                {.start = 20, .last = 30, .committed = true},
                                {.first = 10, .start = 20, .last = 30, .committed = true}});
    WalFacts& wal = facts_.wal.emplace();
    wal.start.index = Index(wal_.start);
    wal.last = {.term = Term(wal_.only_founders ? 1 : 2), .index = Index(wal_.last)};
    if (wal_.committed) wal.hard_state = {.term = wal.last.term, .commit = wal.last.index};
    if (wal_.only_founders) wal.founders.emplace();
  }

  void AddBackend() {
    BackendFacts& backend = facts_.backend.emplace();
    backend.applied = Damage();
    if (all_.Flip()) return;  // STORE names no directory.
    backend.dir = {.path = "current"};
    if (all_.Flip()) {
      backend.applied = At(AnyIndex());
      backend.continuation = Continues(backend.applied->index);
    } else if (wal_.only_founders || all_.Flip()) {
      backend.applied = all_.Pick({Damage(), IoError(), Foreign()});
      backend.dir->flushed = Flushed();
    } else {
      BackendRollback rollback{.applied = At(AnyIndex()), .imported = all_.Flip()};
      if (rollback.applied.index > Index(0)) rollback.store.newest_complete.emplace();
      backend.dir->flushed = rollback.applied.index;
      backend.continuation = Continues(rollback.applied.index);
      backend.rollback = rollback;
    }
  }

  void AddReceived() {
    const Index index(!restored() && all_.Flip() ? 15 : wal_.start);
    facts_.received = {
        .index = index, .defect = all_.Pick({Status(), Damage()}), .missing = *Continues(index)};
  }

  void AddDatabase() {
    DatabaseFacts& database = facts_.database.emplace();
    if (all_.Flip()) {
      database.defect = Damage();
      return;
    }
    const Index index = AnyIndex();
    database.applied = At(index);
    database.origin =
        index == Index(0) ? Origin::kEmpty : all_.Pick({Origin::kOwn, Origin::kForeign});
    const auto& backend = facts_.backend;
    if (backend && backend->applied.ok() && backend->applied->index == index && all_.Flip()) {
      database.origin = Origin::kImported;
    }
    if (backend && database.origin != Origin::kForeign) return;
    const bool fits = restored() || (index >= Index(wal_.start) && index <= Index(wal_.last));
    if (!fits || all_.Flip()) {
      database.defect = fits ? Damage() : Foreign();
    } else if (!restored() && all_.Flip()) {
      database.unsupported = absl::FailedPreconditionError("etcd 3.3");
    } else if (!restored() && all_.Flip()) {
      database.takeover.emplace().obstacles = {"v2 data"};
    }
  }

  // Returns the applied index of the state from which the plan starts, if that state is usable.
  std::optional<Index> SourceOf(const StartPlan& plan) const {
    const auto& database = facts_.database;
    switch (plan.action) {
      case StartAction::kOpen:
        return facts_.backend.value().applied.value().index;
      case StartAction::kRollBack:
        if (plan.rollback.value().imported && !plan.rollback->store.newest_complete) break;
        return plan.rollback->applied.index;
      case StartAction::kInstall:
        if (!facts_.received.value().defect.ok()) break;
        return facts_.received->index;
      case StartAction::kImport:
        if (!restored() || !database.value().defect.ok()) break;
        return Index(wal_.start);
      case StartAction::kTakeOver:
        if (!database.value().defect.ok() || !database->unsupported.ok() || database->takeover)
          break;
        return database->applied.value().index;
      default:
        return Index(0);
    }
    return std::nullopt;
  }

  Enumerator& all_;
  WalShape wal_;
  DirectoryFacts facts_;
};

TEST(StartPlanTest, NoPlanDeletesTheOnlyCopyOfAnEntry) {
  const Config config;
  std::map<std::string_view, int> plans;
  Enumerator all;
  do {
    const ModelDirectory directory(all);
    const StartPlan plan = PlanStart(directory.facts(), config);
    ASSERT_EQ(directory.Violation(plan), "") << NameOf(plan.action) << " for " << all.ToString();
    ++plans[NameOf(plan.action)];
    if (!plan.refusal.ok()) continue;
    DirectoryFacts facts = directory.facts();
    facts.stale_copy_evidence = "stale-copy";
    const bool had_leader = facts.wal && !facts.wal->founders;
    ASSERT_EQ(PlanStart(facts, config).action, had_leader ? StartAction::kRefuse : plan.action);
    facts.error = absl::InternalError("I/O error");
    ASSERT_EQ(PlanStart(facts, config).action, StartAction::kRefuse);
  } while (all.Next());
  EXPECT_EQ(plans.size(), 8u) << "an action is never chosen";
  for (const auto& [action, count] : plans) RecordProperty(std::string(action), count);
}

TEST(StartPlanTest, OnlyAFounderCompletesAnEmptyWal) {
  DirectoryFacts facts;
  facts.wal.emplace().founders.emplace();
  EXPECT_EQ(PlanStart(facts).action, StartAction::kCreate);
  EXPECT_EQ(PlanStart(facts, {.initial_cluster_state = "existing"}).action, StartAction::kReplay);
  EXPECT_EQ(PlanStart(facts, {.external_bootstrap = true}).action, StartAction::kReplay);
}

}  // namespace
}  // namespace kvorum::server
