#include "server/stages/job_stage.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::server {
namespace {

class FunctionJob final : public Job {
 public:
  explicit FunctionJob(std::function<TimePoint(TimePoint)> step) : step_(std::move(step)) {}
  TimePoint Step(TimePoint now) override { return step_(now); }

 private:
  const std::function<TimePoint(TimePoint)> step_;
};

}  // namespace

TimePoint AfterPause(const Clock& clock, TimePoint began) {
  constexpr Duration kMaxSleep = std::chrono::milliseconds(500);
  const TimePoint now = clock.Now();
  return now + std::min(now - began, kMaxSleep);
}

TimePoint CombinedPauses::After(const Clock& clock, TimePoint began) {
  const TimePoint now = clock.Now();
  worked_ += now - began;
  if (worked_ < kMinWork) return now;
  return AfterPause(clock, now - std::exchange(worked_, Duration(0)));
}

void Job::RunSoon() {
  if (stage_ != nullptr) stage_->inbox_.Push(size_t{number_});
}

void JobStage::Add(Job& job) {
  CHECK(job.stage_ == nullptr) << "the job already belongs to a stage";
  job.stage_ = this;
  job.number_ = jobs_.size();
  jobs_.push_back({.job = &job, .due = TimePoint::min()});
}

Job& JobStage::Add(std::unique_ptr<Job> job) {
  Add(*job);
  return *own_.emplace_back(std::move(job));
}

Job& JobStage::Add(std::function<TimePoint(TimePoint now)> step) {
  return Add(std::make_unique<FunctionJob>(std::move(step)));
}

TimePoint JobStage::NextDue() const {
  TimePoint next = TimePoint::max();
  for (const Entry& entry : jobs_) next = std::min(next, entry.due);
  return next;
}

bool JobStage::Step(Wait wait) {
  const std::vector<size_t> poked =
      wait == Wait::kYes ? inbox_.PopAll(NextDue()) : inbox_.TryPopAll();
  for (const size_t job : poked) jobs_[job].due = TimePoint::min();
  const TimePoint now = clock_.Now();
  bool ran = false;
  for (Entry& entry : jobs_) {
    if (entry.due > now) continue;
    entry.due = entry.job->Step(now);
    ran = true;
  }
  return ran;
}

}  // namespace kvorum::server
