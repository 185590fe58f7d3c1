#pragma once
// Scheduler runs a whole simulation on one OS thread, in virtual time. It is the only source of
// time, order and randomness, so a run depends on nothing but its seed.
//
// All code runs in tasks, and each task belongs to a Process. A task starts after a random
// scheduling delay, so tasks that are posted together run in any order. A task takes no virtual
// time, and is interrupted only where it blocks: in Sleep, on a kvorum::CondVar or Notification, or
// on a simulated disk or network. It must hold no mutex there.
//
// While a Scheduler exists, production code runs unchanged on it (base/threads/runtime.h): a
// StageThread and the work of a WorkerPool become tasks of the process that started them, the
// system clock is that process's clock, and the kernel's random bytes come from the seed.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/random.h"

namespace kvorum::sim {

using Task = std::function<void()>;

// One run of a program, such as a member between its start and its crash. It lives as long as the
// scheduler. Task names appear in the trace and must be string literals.
class Process {
 public:
  virtual ~Process() = default;
  virtual const std::string& name() const = 0;
  // The clock has its own origin and rate, so its times mean nothing in another process.
  virtual Clock& clock() = 0;

  // These do nothing if the process is dead. `delay` is measured on clock().
  virtual void Post(const char* name, Task task) = 0;
  virtual void After(Duration delay, const char* name, Task task) = 0;

  // Runs none of the process's tasks for `time`, like SIGSTOP. Its clock keeps running.
  virtual void Pause(Duration time) = 0;
  // Like Pause, but only for the tasks named `name`. It replaces an earlier pause of one thread.
  virtual void PauseThread(const char* name, Duration time) = 0;
  // Ends the process like SIGKILL: its tasks never run or resume, and no destructor runs. It does
  // not return if the calling task belongs to the process.
  virtual void Kill() = 0;
  virtual bool alive() const = 0;
};

class Scheduler {
 public:
  virtual ~Scheduler() = default;

  // Returns the true time since the start of the run, which histories and checkers use.
  virtual Duration Now() const = 0;
  // Returns a new generator that is derived from the seed. Each component should have its own.
  virtual std::unique_ptr<Random> NewRandom() = 0;

  // The process of the clients, the network and the fault injector. It is never paused or killed,
  // and its clock does not drift.
  virtual Process& world() = 0;
  // `drift_ppm` is the error of the clock's rate in parts per million; positive is fast.
  virtual Process& NewProcess(std::string name, int64_t drift_ppm) = 0;
  // Returns the process of the running task.
  virtual Process& current() = 0;
  // Blocks the running task for `time` on its process's clock.
  virtual void Sleep(Duration time) = 0;

  // Adds a line to the trace and its hash. The text must not depend on addresses or on the order of
  // a hash container.
  virtual void Trace(std::string_view text) = 0;
  // Ends the run as a failure, and prints `reason` after the last lines of the trace.
  [[noreturn]] virtual void Fail(std::string_view reason) = 0;
};

}  // namespace kvorum::sim
