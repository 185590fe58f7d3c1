#pragma once
// The log of a process that must not wait for whoever reads it: a server.
//
// Until Install is called, and after Configure (log.h), lines are written by the thread that logs
// them. After Install each output has a buffer and a thread of its own (log_buffer.h), so one that
// stops taking lines holds up neither the server nor the other outputs. The price: a process that
// is killed loses what is buffered, which is the last moments of a log that is read. A line of
// level dpanic or above, a CHECK, a crash and exit() wait for it, a second at most; who ends the
// process by other means calls Flush.

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/log_format.h"
#include "base/log_rotation.h"

namespace kvorum::log {

inline constexpr char kJournalOutput[] = "systemd/journal";

struct Setup {
  Level level = Level::kInfo;
  LineFormat format = LineFormat::kJson;
  std::vector<std::string> outputs = {"stderr"};  // as in Options, or kJournalOutput
  std::optional<Rotation> rotation = {};          // of the files among them
};

// Replaces the process's logger. An output that cannot be opened is an error and leaves the old
// logger in place; the texts are etcd's.
Status Install(const Setup& setup);

// Waits until the outputs have taken all lines so far, a second at most.
void Flush();

}  // namespace kvorum::log
