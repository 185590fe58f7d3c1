#pragma once
// Fatal() exits deliberately on an unrecoverable error that is not a bug, such as a failed WAL
// write, a damaged store or an entry that cannot be applied. Continuing would break a guarantee to
// clients or peers.
//
//   Fatal("failed to sync the raft log", {{"error", status}});

#include <functional>
#include <source_location>
#include <string_view>

#include "base/log/log.h"

namespace kvorum::server {

// Logs `msg` at level fatal and exits with code 1. As in a crash, no further data is
// written and no response is sent, but there is no core dump. Thread-safe.
[[noreturn]] void Fatal(std::string_view msg, log::Fields fields,
                        std::source_location where = std::source_location::current());

// Makes Fatal call `must_stay_up` first, which may block. If that returns true, Fatal logs an error
// and suspends the calling thread forever instead of exiting, so that the other threads can serve a
// snapshot of data that exists only in open files. REQUIRES: no member is running.
void SetMustStayUp(std::function<bool()> must_stay_up);

// Makes Fatal call `handler` instead of exiting, for a simulated member. The handler must throw
// rather than return. An empty handler restores the default. Only for tests that step the stages on
// their own thread.
void SetFatalHandlerForTest(std::function<void(std::string_view msg)> handler);

}  // namespace kvorum::server
