#pragma once
// AutoCompactor compacts the key space automatically, in one of two modes:
//
//   periodic   Keeps the history of the last period P, and samples the revision every
//              S = min(P, 1h) / 10. It compacts at the latest sample that is at least P old, at
//              most every min(P, 1h). A failure is retried after S. The samples outlive the
//              process (schedule_keeper.h).
//   revision   Keeps the last N revisions, and checks every five minutes.
//
// Only the leader compacts. A round is due at the start, and stays due until the member leads, so
// that neither restarts nor elections postpone it. A compaction is proposed like a client's
// request without `physical`: it completes when it is applied, and the purge follows in the
// background. If a client or another leader has already compacted the revision, that counts as
// success.
//
// Step runs on the `timers` thread. Follows etcd server/etcdserver/api/v3compactor.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "server/compaction/revision_times.h"
#include "server/errors.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

enum class CompactionMode { kPeriodic, kRevision };

struct CompactionRetention {
  CompactionMode mode = CompactionMode::kPeriodic;
  Duration period{0};     // For periodic mode; 0 disables it.
  int64_t revisions = 0;  // For revision mode; 0 disables it.
  bool off() const { return period == Duration(0) && revisions == 0; }
};

// Parses --auto-compaction-mode ("periodic" or "revision") and --auto-compaction-retention. The
// retention is a number of hours or revisions, or a duration; in revision mode a duration's
// nanoseconds are the revision count. An empty retention disables compaction. Returns
// InvalidArgument with etcd's message for invalid input, and also for negative or overflowing
// values, which etcd accepts and then fails on.
StatusOr<CompactionRetention> ParseCompactionRetention(std::string_view mode,
                                                       std::string_view retention);

class AutoCompactor : public Job {
 public:
  using OnCompacted = std::function<void(Error error)>;
  // Everything referenced here must outlive the compactor's calls, including pending ones.
  struct Deps {
    std::function<Revision()> revision;  // Returns the store's current revision.
    std::function<bool()> leads;
    // Proposes a compaction; calls back exactly once, on any thread.
    std::function<void(Revision, OnCompacted)> compact;
    std::shared_ptr<RevisionTimes> times;  // For periodic mode, with the same period.
  };

  // Returns null if `retention` is off.
  static std::unique_ptr<AutoCompactor> New(const CompactionRetention& retention, Deps deps);
  TimePoint Step(TimePoint now) final;
  // Returns the latest revision at which a compaction would keep all the history that the retention
  // requires, or nullopt if there is none yet. Call it on the thread that calls Step.
  virtual std::optional<Revision> RetentionBoundary(TimePoint now) const = 0;

 protected:
  // The times until the next round, by the result of this one.
  struct Pauses {
    Duration compacted;
    Duration failed;
    Duration nothing_expired;
  };
  AutoCompactor(Deps deps, const Pauses& pauses) : deps_(std::move(deps)), pauses_(pauses) {}
  const Deps& deps() const { return deps_; }

  // Takes a sample if one is due, and returns the time of the next.
  virtual TimePoint Sample(TimePoint /*now*/) { return TimePoint::max(); }
  virtual void LogStarting(Revision revision) const = 0;
  virtual void LogDone(Revision revision, Duration took) const = 0;
  virtual void LogFailed(Revision revision, Error error) const = 0;

 private:
  void Start(Revision revision, TimePoint now);
  void Finish(TimePoint now);

  const Deps deps_;
  const Pauses pauses_;

  // Accessed only by the stage.
  TimePoint round_at_ = TimePoint::min();
  Revision last_compacted_{0};
  std::optional<Revision> in_progress_;
  TimePoint started_at_;

  Error result_ = Error::kOk;  // Written before `finished_` is set.
  std::atomic<bool> finished_ = false;
};

}  // namespace kvorum::server
