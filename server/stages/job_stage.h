#pragma once
// JobStage runs periodic and on-demand background jobs on one thread. A server has two: `timers`,
// whose jobs never block, and `maintenance`, whose jobs may.

#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "base/threads/bounded_queue.h"
#include "server/stages/stage.h"

namespace kvorum::server {

class JobStage;

class Job {
 public:
  Job() = default;
  virtual ~Job() = default;
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;

  // Does the pending work on the stage's thread and returns the time of the next run: `now` for
  // immediately, or TimePoint::max() for not until RunSoon.
  virtual TimePoint Step(TimePoint now) = 0;
  // Schedules Step as soon as possible, provided the job has been added to a stage. Thread-safe.
  void RunSoon();

 private:
  friend class JobStage;
  JobStage* stage_ = nullptr;
  size_t number_ = 0;  // The job's index in `stage_`.
};

// Returns when a long job should continue after a step that started at `began`. The job sleeps as
// long as it worked, which leaves half of the time to other users of the same lock or disk.
TimePoint AfterPause(const Clock& clock, TimePoint began);

// Like AfterPause, for a job with very short steps. It pauses only once the steps add up to
// kMinWork, because a sleep costs about as much CPU time as such a step.
class CombinedPauses {
 public:
  static constexpr Duration kMinWork = std::chrono::milliseconds(1);

  TimePoint After(const Clock& clock, TimePoint began);

 private:
  Duration worked_{0};  // Since the last pause.
};

class JobStage : public Stage {
 public:
  // `clock` must outlive the stage.
  explicit JobStage(const Clock& clock) : clock_(clock) {}

  // Adds a job that is due immediately. All jobs must be added before the first Step. `job` must
  // outlive the stage's steps.
  void Add(Job& job);
  // Adds a job that the stage owns.
  Job& Add(std::unique_ptr<Job> job);
  // Adds a job that calls `step`.
  Job& Add(std::function<TimePoint(TimePoint now)> step);

  bool Step(Wait wait) override;
  void Wake() override { inbox_.Wake(); }

 private:
  friend class Job;
  struct Entry {
    Job* job;
    TimePoint due;
  };

  TimePoint NextDue() const;

  const Clock& clock_;
  BoundedQueue<size_t> inbox_{1};  // Bounded by the number of callers.
  std::vector<Entry> jobs_;
  std::vector<std::unique_ptr<Job>> own_;
};

}  // namespace kvorum::server
