#pragma once
// The inputs of kvorumctl other than its command line and the cluster. Tests replace them.

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "net/dial/srv_lookup.h"

namespace kvorum::ctl {

struct Host {
  std::vector<std::string> environment;  // "NAME=value" entries.
  std::function<StatusOr<std::string>()> read_password;
  std::function<decltype(dial::LookUpSrv)> look_up_srv;
  // Asks a question and returns true for "yes". Empty if there is no terminal.
  std::function<bool(const std::string& question)> confirm;
  // Returns the height of the terminal on standard output, or 0 if there is none. May be empty.
  std::function<int()> screen_lines;
};

}  // namespace kvorum::ctl
