#pragma once
// A log output that rotates its file when it is full: "etcd.log" is renamed to
// "etcd-2026-11-21T00-05-55.000.log", and a new "etcd.log" is started. A low-priority thread
// deletes and compresses the rotated files.
//
// The names and rules are those of lumberjack, which rotates etcd's logs. spdlog's rotating sink
// has no timestamped names, age limit or compression, and truncates the log if a rename fails.

#include <memory>
#include <string>

#include "base/log/log_backups.h"
#include "base/log/log_sink.h"

namespace kvorum::log {

// Appends to an existing file. The first file gets mode 0600, and each later one inherits the mode
// of its predecessor. A line longer than the size limit gets a file of its own. `clock` must
// outlive the output.
StatusOr<std::unique_ptr<Output>> OpenRotatingOutput(const std::string& path,
                                                     const Rotation& rotation,
                                                     const Clock& clock = SystemClock());

}  // namespace kvorum::log
