#pragma once
// BackupAccident is the one mistake of an operator or a platform that strikes the backup of a seed.
//
// The checkers follow a single history, so another cluster is represented by the objects that it
// uploads. Those of a clone have a member's ID, the right anchor and the current term.

#include <deque>
#include <optional>
#include <string>

#include "features/backup/format/anchor.h"
#include "features/backup/format/keys.h"
#include "features/backup/format/names.h"
#include "tests/sim/backup/faulty_target.h"
#include "tests/sim/backup/restore_checker.h"
#include "tests/sim/simulated_cluster.h"

namespace kvorum::sim {

class BackupAccident {
 public:
  enum class Kind {
    kNone,
    kClone,     // A clone continues the timeline.
    kRevert,    // The members restart, and the timeline has entries that they have never seen.
    kShared,    // Another cluster starts a timeline in the target.
    kVanish,    // The target is emptied, unmounted for a while, or rolled back.
    kWrongKey,  // One member runs without the key, or with another one.
    kClock,     // The wall clocks of running members step.
  };
  // The entries that another history has added to a timeline.
  struct Fork {
    std::string timeline;
    Index first;
    Index last;
  };

  // The pointers must outlive this. `keys` need not be set until Run.
  BackupAccident(SimulatedCluster* cluster, FaultyTarget* target, const backup::KeyRing* keys);

  // Strikes at a random moment at which a timeline is restorable, and ends any lasting fault before
  // `time` has passed. Blocks until then.
  void Run(Duration time);

  // Returns the keys or the clock for a new run of the member on `node`.
  backup::KeyRing KeysFor(const Node& node) const;
  Clock* ClockFor(const Node& node, Clock* clock);

  Kind kind() const { return kind_; }
  bool HasWrongKey(const Node& node) const { return wrong_key_ == node.number(); }
  // Returns true once the target has lost objects of the cluster, or received foreign ones.
  bool has_damaged() const { return has_damaged_; }
  const std::optional<Fork>& fork() const { return fork_; }

 private:
  class SteppedClock final : public Clock {
   public:
    SteppedClock(size_t node, const Clock* clock) : node(node), clock_(*clock) {}
    TimePoint Now() const override { return clock_.Now(); }
    WallTime WallNow() const override { return clock_.WallNow() + offset; }

    const size_t node;
    Duration offset{0};

   private:
    const Clock& clock_;
  };

  void Strike(const ListedTimeline& timeline, Duration left);
  void ContinueTimeline(const std::string& timeline);
  void StartOtherTimeline(const std::string& after);
  // Uploads `count` puts from the index `first`, and returns the last index.
  Index UploadPuts(const std::string& timeline, Index first, Term term, int64_t count,
                   const backup::SegmentName& like, const std::optional<backup::Anchor>& previous);
  void Vanish(Duration left);
  void RunWithWrongKey(Duration left);
  void StepClocks(Duration left);

  SimulatedCluster& cluster_;
  Scheduler& scheduler_;
  FaultyTarget& target_;
  const backup::KeyRing& keys_;
  Draw draw_;
  const Kind kind_;
  bool has_damaged_ = false;
  std::optional<Fork> fork_;
  std::optional<size_t> wrong_key_;  // The node that starts with `wrong_keys_`.
  backup::KeyRing wrong_keys_;
  std::deque<SteppedClock> clocks_;  // One for each run of a member.
};

}  // namespace kvorum::sim
