#include "cmd/kvorumctl/console/stop_signals.h"

#include <semaphore.h>

#include <csignal>

namespace kvorum::ctl::console {
namespace {

sem_t stop_requests;  // A signal handler may post to a semaphore, but may not lock a mutex.

}  // namespace

void CatchStopSignals() {
  sem_init(&stop_requests, /*pshared=*/0, /*value=*/0);
  for (const int stop : {SIGINT, SIGTERM}) signal(stop, [](int) { sem_post(&stop_requests); });
  signal(SIGPIPE, SIG_IGN);
}

void WaitForStopSignal() {
  while (sem_wait(&stop_requests) != 0) {  // It fails only with EINTR.
  }
}

}  // namespace kvorum::ctl::console
