#pragma once
// HaltingDisk stops a process just before one of its disk modifications. The test can then inspect,
// kill or resume the process.
//
// kill -9 preserves the effects of completed system calls and discards memory. The only distinct
// crash points are therefore those before each modification. A kill after a random delay mostly
// hits long intervals, and rarely the rename between two syncs.
//
//   HaltingDisk disk(dir + "/halt", "*/member/store-*");
//   Process process(argv, disk.env());
//   disk.Arm(random);
//   ...                                    // the work
//   disk.Await(process, "what it prints at the end")  ->  "pwrite /.../member/store-0/000012.sst"
//   process.Signal(SIGKILL);
//
// The modification is chosen at random, alternately among all operations and among those other than
// plain writes (name changes, size changes and syncs), which are rarer and matter more. The number
// of operations is learned from earlier runs. Not thread-safe.

#include <optional>
#include <random>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {

class HaltingDisk {
 public:
  // Counts modifications of paths that match `where` (a shell pattern in which * also matches
  // slashes), starting when a path that matches `from` is modified. `file` is the control file for
  // the process, and must not exist yet. `limit` is the initial estimate of the number of
  // modifications.
  HaltingDisk(std::string file, std::string where, std::string from = "*", int limit = 1000);

  // Returns the environment for a process that is to be stopped.
  std::vector<std::string> env() const;
  // Arms the stop for one process: a running process started with env(), or the next to start.
  void Arm(std::mt19937_64* random);
  // Further processes are not stopped.
  void Disarm();

  // Returns the operation at which the process is stopped, or nullopt if it is not stopped. The
  // caller reports the result to Learn.
  static std::optional<std::string> HaltedAt(Process& process);
  // Records whether the process reached the most recently chosen modification.
  void Learn(bool reached);
  // Waits until the process stops, exits or prints `end`, then calls Disarm and Learn. Returns the
  // operation at which it stopped, if any.
  std::optional<std::string> Await(Process& process, const std::string& end);

 private:
  struct Draw {
    const char* kinds;
    int number = 0;
    int limit = 0;  // Upper bound for the next random choice.
  };
  Draw& last() { return draws_[arms_ % 2]; }

  const std::string file_;
  const std::string where_;
  const std::string from_;
  size_t arms_ = 0;
  Draw draws_[2];
};

}  // namespace kvorum::e2e
