#pragma once
// SeededScheduler implements Scheduler and Runtime with a queue of events in virtual time.
//
// Every event is a task to start or a blocked task to resume, and is due after a random delay. The
// delays thus decide the interleaving. Tasks run on fibers. The fiber that has just become free
// takes the next event, so a task that never blocks costs no context switch.
//
// Only one instance may exist at a time. It installs itself as the Runtime, and system_calls.cc
// takes the time and random bytes from it.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/threads/runtime.h"
#include "tests/sim/draw.h"
#include "tests/sim/scheduler/scheduler.h"
#include "tests/sim/scheduler/trace.h"

namespace kvorum::sim {

struct SchedulingDelays {
  Duration max_delay = std::chrono::microseconds(100);
  // One in this many events outside the world process is delayed by up to `max_stall`, like a
  // thread that the kernel does not schedule. 0 disables stalls.
  uint64_t stall_one_in = 0;
  Duration max_stall = std::chrono::milliseconds(100);
};

class SeededScheduler final : public Scheduler, public Runtime {
 public:
  // `trace` must outlive the scheduler.
  SeededScheduler(uint64_t seed, sim::Trace* trace);
  ~SeededScheduler() override;

  // Returns the scheduler that is inside Run, or null.
  static SeededScheduler* Running();

  // Runs `main` in the world process, and all other tasks until it returns. Returns the reason if
  // the run has failed. Call it once. Tasks that are blocked at the end are never resumed.
  Status Run(Task main);

  void SetDelays(const SchedulingDelays& delays) { delays_ = delays; }
  // Sets a function that is called whenever a task ends or blocks. It must not block.
  void SetInspector(Task inspector) { inspector_ = std::move(inspector); }
  // Returns the name of the running task.
  std::string_view task_name() const;
  sim::Trace& trace() { return trace_; }
  // The source of the kernel's random bytes.
  Draw& entropy() { return entropy_; }

  Duration Now() const override { return now_; }
  std::unique_ptr<Random> NewRandom() override { return NewSeededRandom(seeds_.Next()); }
  Process& world() override;
  Process& NewProcess(std::string name, int64_t drift_ppm) override;
  Process& current() override;
  void Sleep(Duration time) override;
  void Trace(std::string_view text) override;
  [[noreturn]] void Fail(std::string_view reason) override;

  void Spawn(const char* name, Task work) override;
  void Yield() override;
  void Park(const void* key, TimePoint deadline) override;
  void UnparkAll(const void* key) override;

 private:
  class SimulatedProcess;
  struct Worker;
  struct Event {
    Duration time{0};
    uint64_t serial = 0;  // Breaks ties.
    SimulatedProcess* process = nullptr;
    const char* name = nullptr;
    Task task = {};
    // If set, the event resumes this worker, provided that it is still in the same wait.
    Worker* worker = nullptr;
    uint64_t wait = 0;
  };

  static bool IsLater(const Event& a, const Event& b);
  // Queues `event` for `earliest` plus a random delay.
  void Enqueue(Duration earliest, Event event);
  void ResumeAt(Duration earliest, Worker& worker);
  [[noreturn]] void Loop();
  void Dispatch(Event event);
  // Suspends the running task. It continues only if an event resumes it.
  void Block();
  void SwitchToFreeWorker();
  void SwitchTo(Worker& next);
  [[noreturn]] void Finish(Status result);

  sim::Trace& trace_;
  Draw seeds_;
  Draw draw_;
  Draw entropy_;
  SchedulingDelays delays_;
  Task inspector_;
  Duration now_{0};
  uint64_t events_queued_ = 0;
  std::vector<Event> events_;    // A heap, earliest first.
  std::vector<Task> abandoned_;  // Tasks of dead processes, whose destructors must not run.
  std::vector<std::unique_ptr<SimulatedProcess>> processes_;  // The first is the world.
  std::vector<std::unique_ptr<Worker>> workers_;              // The first is the caller of Run.
  std::vector<Worker*> free_workers_;
  Worker* running_ = nullptr;
  std::unordered_map<const void*, std::vector<Worker*>> parked_;  // Never iterated.
  Status result_;
};

}  // namespace kvorum::sim
