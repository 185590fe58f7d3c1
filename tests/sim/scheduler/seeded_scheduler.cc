#include "tests/sim/scheduler/seeded_scheduler.h"

#include <algorithm>
#include <cstdlib>

#include "base/check.h"
#include "base/strings.h"
#include "tests/sim/coverage.h"
#include "tests/sim/scheduler/fiber.h"
#include "tests/sim/scheduler/system_calls.h"

namespace kvorum::sim {
namespace {

constexpr int64_t kPartsPerMillion = 1'000'000;
constexpr WallTime kWallTimeAtStart(std::chrono::seconds(1'800'000'000));
constexpr Duration kMaxWallClockError = std::chrono::seconds(2);
constexpr Duration kMaxUptimeAtStart = std::chrono::hours(1000);

CoveragePoint thread_stalled("fault: thread stalled");

// Returns time * numerator / denominator, rounded up.
Duration ScaleUp(Duration time, int64_t numerator, int64_t denominator) {
  const int64_t rest = time.count() % denominator * numerator;
  return Duration(time.count() / denominator * numerator + (rest + denominator - 1) / denominator);
}

}  // namespace

class SeededScheduler::SimulatedProcess final : public Process, public Clock {
 public:
  struct ClockErrors {
    int64_t drift_ppm = 0;
    Duration uptime{0};
    Duration wall{0};
  };

  SimulatedProcess(SeededScheduler* scheduler, std::string name, const ClockErrors& errors)
      : scheduler_(*scheduler), name_(std::move(name)), errors_(errors) {}

  TimePoint Now() const override {
    return TimePoint(errors_.uptime + ScaleUp(scheduler_.now_, rate(), kPartsPerMillion));
  }
  WallTime WallNow() const override { return kWallTimeAtStart + scheduler_.now_ + errors_.wall; }
  // Returns a true time at which this clock has advanced by at least `delay`.
  Duration TrueTimeAfter(Duration delay) const {
    delay = std::clamp(delay, Duration(0), kLongestWait);
    return scheduler_.now_ + ScaleUp(delay, kPartsPerMillion, rate());
  }

  const std::string& name() const override { return name_; }
  Clock& clock() override { return *this; }
  void Post(const char* name, Task task) override { After(Duration(0), name, std::move(task)); }
  void After(Duration delay, const char* name, Task task) override {
    if (!alive_) return;
    scheduler_.Enqueue(TrueTimeAfter(delay),
                       {.process = this, .name = name, .task = std::move(task)});
  }
  void Pause(Duration time) override {
    paused_until_ = std::max(paused_until_, scheduler_.now_ + time);
  }
  void PauseThread(const char* name, Duration time) override {
    paused_thread_ = name;
    thread_paused_until_ = scheduler_.now_ + time;
  }
  void Kill() override {
    alive_ = false;
    if (&scheduler_.current() == this) scheduler_.SwitchToFreeWorker();
  }
  bool alive() const override { return alive_; }
  // Returns the true time before which no task named `name` may run.
  Duration PausedUntil(const char* name) const {
    const bool affected = thread_paused_until_ > scheduler_.now_ && paused_thread_ == name;
    return affected ? std::max(paused_until_, thread_paused_until_) : paused_until_;
  }

 private:
  int64_t rate() const { return kPartsPerMillion + errors_.drift_ppm; }

  SeededScheduler& scheduler_;
  const std::string name_;
  const ClockErrors errors_;
  Duration paused_until_{0};
  std::string_view paused_thread_;
  Duration thread_paused_until_{0};
  bool alive_ = true;
};

// A fiber and the task that it is running.
struct SeededScheduler::Worker {
  Worker() = default;
  explicit Worker(void (*entry)()) : fiber(entry) {}

  Fiber fiber;
  SimulatedProcess* process = nullptr;
  const char* task_name = "";
  uint64_t wait = 0;  // Incremented at each resumption.
  bool blocked_since_yield = false;
};

SeededScheduler::SeededScheduler(uint64_t seed, sim::Trace* trace)
    : trace_(*trace),
      seeds_(NewSeededRandom(seed)),
      draw_(NewSeededRandom(seeds_.Next())),
      entropy_(NewSeededRandom(seeds_.Next())) {
  processes_.push_back(
      std::make_unique<SimulatedProcess>(this, "world", SimulatedProcess::ClockErrors()));
  running_ = workers_.emplace_back(std::make_unique<Worker>()).get();
  running_->process = processes_.front().get();
}

SeededScheduler::~SeededScheduler() = default;

SeededScheduler* SeededScheduler::Running() {
  return static_cast<SeededScheduler*>(Runtime::Get());
}

Status SeededScheduler::Run(Task main) {
  CHECK(Runtime::Get() == nullptr);
  Runtime::Install(this);
  CheckSystemCallsAreSimulated();
  world().Post("main", [this, main = std::move(main)] {
    main();
    Finish(absl::OkStatus());
  });
  SwitchToFreeWorker();
  Runtime::Install(nullptr);
  return result_;
}

void SeededScheduler::Fail(std::string_view reason) { Finish(absl::AbortedError(ToAbsl(reason))); }

void SeededScheduler::Finish(Status result) {
  result_ = std::move(result);
  SwitchTo(*workers_.front());
  std::abort();  // Nothing resumes this fiber.
}

// ---- Processes ----

Process& SeededScheduler::world() { return *processes_.front(); }

Process& SeededScheduler::current() { return *running_->process; }

std::string_view SeededScheduler::task_name() const { return running_->task_name; }

Process& SeededScheduler::NewProcess(std::string name, int64_t drift_ppm) {
  const SimulatedProcess::ClockErrors errors{
      .drift_ppm = drift_ppm,
      .uptime = draw_.Between(std::chrono::seconds(1), kMaxUptimeAtStart),
      .wall = draw_.Between(-kMaxWallClockError, kMaxWallClockError)};
  return *processes_.emplace_back(
      std::make_unique<SimulatedProcess>(this, std::move(name), errors));
}

void SeededScheduler::Trace(std::string_view text) { trace_.Add(now_, current().name(), text); }

// ---- Events ----

bool SeededScheduler::IsLater(const Event& a, const Event& b) {
  return a.time != b.time ? a.time > b.time : a.serial > b.serial;
}

void SeededScheduler::Enqueue(Duration earliest, Event event) {
  // The minimum lets time pass while a stage polls, and covers the rounding of drifting clocks.
  event.time = earliest + draw_.Between(std::chrono::microseconds(1), delays_.max_delay);
  if (event.process != &world() && draw_.OneIn(delays_.stall_one_in)) {
    const Duration stall = draw_.LogUniform(std::chrono::milliseconds(1), delays_.max_stall);
    trace_.Add(now_, event.process->name(),
               StrCat("the next run of ", event.name, " is late by ", FormatSeconds(stall)));
    thread_stalled.Hit();
    event.time += stall;
  }
  event.serial = ++events_queued_;
  events_.push_back(std::move(event));
  std::push_heap(events_.begin(), events_.end(), IsLater);
}

void SeededScheduler::ResumeAt(Duration earliest, Worker& worker) {
  Enqueue(earliest, {.process = worker.process,
                     .name = worker.task_name,
                     .worker = &worker,
                     .wait = worker.wait});
}

void SeededScheduler::Loop() {
  while (!events_.empty()) {
    std::pop_heap(events_.begin(), events_.end(), IsLater);
    Event event = std::move(events_.back());
    events_.pop_back();
    Dispatch(std::move(event));
  }
  Fail("deadlock: every task is blocked without a timeout");
}

void SeededScheduler::Dispatch(Event event) {
  if (event.worker != nullptr && event.worker->wait != event.wait) return;
  if (!event.process->alive()) return abandoned_.push_back(std::move(event.task));
  now_ = event.time;
  if (const Duration until = event.process->PausedUntil(event.name); until > now_) {
    return Enqueue(until, std::move(event));
  }
  trace_.Mix(event.serial);
  trace_.Mix(static_cast<uint64_t>(now_.count()));
  if (event.worker != nullptr) {
    ++event.worker->wait;
    free_workers_.push_back(running_);
    return SwitchTo(*event.worker);
  }
  running_->process = event.process;
  running_->task_name = event.name;
  running_->blocked_since_yield = false;
  std::exchange(event.task, nullptr)();
  if (inspector_) inspector_();
}

// ---- Blocking ----

void SeededScheduler::SwitchTo(Worker& next) {
  std::exchange(running_, &next)->fiber.SwitchTo(next.fiber);
}

void SeededScheduler::SwitchToFreeWorker() {
  if (free_workers_.empty()) {
    Worker& added = *workers_.emplace_back(std::make_unique<Worker>([] { Running()->Loop(); }));
    added.process = processes_.front().get();
    return SwitchTo(added);
  }
  Worker& next = *free_workers_.back();
  free_workers_.pop_back();
  SwitchTo(next);
}

void SeededScheduler::Block() {
  if (inspector_) inspector_();
  running_->blocked_since_yield = true;
  SwitchToFreeWorker();
}

void SeededScheduler::Sleep(Duration time) {
  ResumeAt(running_->process->TrueTimeAfter(time), *running_);
  Block();
}

void SeededScheduler::Spawn(const char* name, Task work) { current().Post(name, std::move(work)); }

void SeededScheduler::Yield() {
  if (!running_->blocked_since_yield) Sleep(Duration(0));
  running_->blocked_since_yield = false;
}

void SeededScheduler::Park(const void* key, TimePoint deadline) {
  Worker* const self = running_;
  parked_[key].push_back(self);
  if (deadline != TimePoint::max()) {
    const TimePoint now = self->process->Now();
    ResumeAt(self->process->TrueTimeAfter(std::max(deadline, now) - now), *self);
  }
  Block();
  // After a timeout, the worker is still in the list.
  if (const auto it = parked_.find(key); it != parked_.end()) std::erase(it->second, self);
}

void SeededScheduler::UnparkAll(const void* key) {
  const auto it = parked_.find(key);
  if (it == parked_.end()) return;
  for (Worker* const worker : it->second) ResumeAt(now_, *worker);
  it->second.clear();
}

}  // namespace kvorum::sim
