#pragma once
// Logs a command's steps as etcdutl does. The lines are for people, so they use zap's console
// format rather than the JSON of base/log/log.h:
//
//   2026-11-21T18:56:03Z<TAB>info<TAB>commands/restore.cc:90<TAB>added member<TAB>{"id": "a"}

#include <ostream>
#include <source_location>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log/log.h"

namespace kvorum::cli {

// Not thread-safe. The stream and the clock must outlive this object.
class ConsoleLog {
 public:
  ConsoleLog(std::ostream& out, const Clock& clock) : out_(out), clock_(clock) {}

  void Info(std::string_view message, log::Fields fields = {},
            std::source_location where = std::source_location::current()) {
    Write("info", message, fields, where);
  }
  void Warn(std::string_view message, log::Fields fields = {},
            std::source_location where = std::source_location::current()) {
    Write("warn", message, fields, where);
  }
  void Error(std::string_view message, log::Fields fields = {},
             std::source_location where = std::source_location::current()) {
    Write("error", message, fields, where);
  }

 private:
  void Write(std::string_view level, std::string_view message, log::Fields fields,
             std::source_location where);

  std::ostream& out_;
  const Clock& clock_;
};

}  // namespace kvorum::cli
