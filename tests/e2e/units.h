#pragma once
// Parses systemd units so that tests can start them on hosts without systemd. The command,
// environment and working directory are applied. Sandboxing settings are parsed but have no effect.

#include <memory>
#include <string>
#include <vector>

#include "tests/e2e/process.h"

namespace kvorum::e2e {

struct Unit {
  std::string type = "simple";
  std::string working_directory;
  std::vector<std::string> environment;        // NAME=value
  std::vector<std::string> environment_files;  // A leading '-' marks an optional file.
  std::string exec_start_pre;
  std::string exec_start;
  std::string restart = "no";
  int limit_nofile = 0;
};

// Parses the [Service] section. Aborts the test process on a line that is not a setting.
Unit ReadUnit(const std::string& text);

// Returns the unit's environment, in which the last setting of a name wins. Aborts the test process
// if a required file is missing.
std::vector<std::string> EnvironmentOf(const Unit& unit);

// Returns the words of ExecStart, with $NAME and ${NAME} expanded from `environment`.
std::vector<std::string> CommandOf(const Unit& unit, const std::vector<std::string>& environment);

// The socket on which a Type=notify service reports its state.
class NotifySocket {
 public:
  NotifySocket();
  ~NotifySocket();
  NotifySocket(const NotifySocket&) = delete;
  NotifySocket& operator=(const NotifySocket&) = delete;

  std::string path() const { return dir_.path() + "/notify"; }
  // Returns the next message, or an empty string if `timeout` expires first.
  std::string Wait(std::chrono::seconds timeout = std::chrono::seconds(60));

 private:
  ScratchDir dir_;
  int fd_ = -1;
};

}  // namespace kvorum::e2e
