#include "cmd/kvorum/thread_limit.h"

#include <cstdlib>
#include <exception>
#include <string>
#include <system_error>

#include "base/log/log.h"

namespace kvorum {
namespace {

std::terminate_handler next_terminate_handler = nullptr;

// Returns the error text if the current exception is the EAGAIN of pthread_create, or else "".
std::string ThreadLimitError() {
  try {
    if (const std::exception_ptr current = std::current_exception())
      std::rethrow_exception(current);
  } catch (const std::system_error& error) {
    if (error.code() == std::errc::resource_unavailable_try_again) return error.what();
  } catch (...) {
    return "";
  }
  return "";
}

[[noreturn]] void ReportThreadLimitOrCrash() {
  const std::string error = ThreadLimitError();
  if (error.empty()) next_terminate_handler();
  log::Write(log::Level::kFatal, "failed to start a thread",
             {{"error", error},
              {"next-step",
               "raise the limit on threads, such as TasksMax=, the pod's PID limit or "
               "`ulimit -u`; see docs/configuration.md#cpus"}});
  std::_Exit(EXIT_FAILURE);
}

}  // namespace

void ExitAtThreadLimit() { next_terminate_handler = std::set_terminate(ReportThreadLimitOrCrash); }

}  // namespace kvorum
