#pragma once
// Starts threads without exceptions, for use while the server is running.

#include <pthread.h>

#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/status.h"

namespace kvorum {

// Returns a new thread that runs `work`. Where std::thread would throw because of a system or
// process limit, returns ResourceExhausted. `name` may have at most 15 characters.
template <typename Work>
StatusOr<std::thread> StartThread(const std::string& name, Work work) {
  try {
    std::thread thread(std::move(work));
    pthread_setname_np(thread.native_handle(), name.c_str());
    return thread;
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError("failed to start a thread: " + error.code().message());
  }
}

}  // namespace kvorum
