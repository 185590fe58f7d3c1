#pragma once
// Runs real processes for end-to-end tests: a kvorum member on free loopback ports, and commands
// whose output is captured. Signals go only to processes started here, by PID.

#include <sys/types.h>

#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace kvorum::e2e {

// Aborts the test process after an error in the test harness itself.
[[noreturn]] void Die(const std::string& why);

struct CommandResult {
  int exit_code = -1;  // 128 + signal if it was killed
  std::string out;
  std::string err;
};

// Runs argv[0] from PATH and waits for it to exit. `env` ("NAME=value") is added to the caller's
// environment, from which ETCD_* and ETCDCTL_* are removed. A command that exceeds `timeout` is
// killed and reported with exit code 137.
CommandResult RunCommand(const std::vector<std::string>& argv,
                         const std::vector<std::string>& env = {}, const std::string& input = "",
                         std::chrono::seconds timeout = std::chrono::seconds(60));

// Returns the path of the server under test. $KVORUM_BIN overrides it, for example to check the
// tests' expectations against etcd.
std::string ServerBinary();

// Returns the integer value of a metric from /metrics at "127.0.0.1:port". `name` includes any
// labels. Fails the test if the metric is missing.
uint64_t ReadMetric(const std::string& endpoint, const std::string& name);

// Returns an unused TCP port on 127.0.0.1, reserved for this program. No port is returned twice.
int FreePort();

// A child process, killed with SIGKILL by the destructor. Its output is drained continuously, so it
// never blocks on a full pipe. Wait() and Signal() must be called from one thread.
class Process {
 public:
  Process(const std::vector<std::string>& argv, const std::vector<std::string>& env);
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  pid_t pid() const { return pid_; }
  void Signal(int signal);
  // Signals the main thread once it is idle, so that a stack trace reaches main(). A running thread
  // may be in a PLT stub, for which mold writes no unwind information. Returns false on a timeout
  // or if the process has exited.
  bool SignalIdleMainThread(int signal);
  // Waits for the process to exit. Returns the exit code, or 128 + signal if it was killed.
  int Wait();
  // Returns true if `text` appears on stdout or stderr before the timeout or the process's exit.
  bool WaitForOutput(const std::string& text,
                     std::chrono::seconds timeout = std::chrono::seconds(30)) {
    return WaitForAnyOutput({text}, timeout);
  }
  // Like WaitForOutput, but waits for any of `texts`.
  bool WaitForAnyOutput(const std::vector<std::string>& texts, std::chrono::seconds timeout);
  // Returns all output so far.
  std::string output();
  // Returns the current resident set size.
  uint64_t ResidentBytes() const;

 private:
  void ReadOutput();

  pid_t pid_ = -1;
  int pipe_ = -1;
  bool reaped_ = false;
  int exit_code_ = -1;
  std::mutex mutex_;
  std::condition_variable more_;
  std::string output_;  // guarded by mutex_
  bool ended_ = false;  // guarded by mutex_
  std::thread reader_;
};

// A single kvorum member. The data directory outlives it, so a new Member on the same directory and
// ports is a restart.
class Member {
 public:
  struct Options {
    std::string data_dir;
    std::vector<std::string> extra_args;
    std::vector<std::string> env = {};  // "NAME=value"
    int client_port = 0;                // 0 selects a free port.
    int peer_port = 0;
  };

  // Starts the process and waits for "ready to serve client requests". If the line does not appear,
  // prints the server log and aborts the test process.
  explicit Member(Options options);

  // Returns "127.0.0.1:port".
  std::string endpoint() const;
  // Runs etcdctl (v3 API) against this member.
  CommandResult Etcdctl(const std::vector<std::string>& args, const std::string& input = "") const;
  Process& process() { return *process_; }
  const Options& options() const { return options_; }

 private:
  Options options_;
  std::unique_ptr<Process> process_;
};

// A temporary directory under $TMPDIR, removed by the destructor.
class ScratchDir {
 public:
  ScratchDir();
  ~ScratchDir();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace kvorum::e2e
