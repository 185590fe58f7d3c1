#include "cmd/kvorum/signals.h"

#include <unistd.h>

#include <cstdlib>

#include "base/log/log_setup.h"

// Writes the profile of an instrumented server (cmake/pgo.cmake), and is null in any other build.
// NOLINTNEXTLINE(clang-diagnostic-reserved-identifier,readability-identifier-naming)
extern "C" [[gnu::weak]] void __gcov_dump();

namespace kvorum {
namespace {

sigset_t StopSet() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  return set;
}

}  // namespace

StopSignals::StopSignals() {
  for (const int ignored : {SIGUSR1, SIGUSR2, SIGPIPE}) signal(ignored, SIG_IGN);
  const sigset_t set = StopSet();
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  watcher_ = std::thread([this] { Watch(); });
}

StopSignals::~StopSignals() {
  Release();
  watcher_.join();
}

void StopSignals::Watch() {
  const sigset_t set = StopSet();
  int signal = 0;
  sigwait(&set, &signal);
  if (!released_.load() && !ready_.load()) EndBy(signal);
  received_.store(released_.load() ? 0 : signal);
  released_.store(true);
  released_.notify_all();
}

int StopSignals::Wait() {
  released_.wait(false);
  return received_.load();
}

void StopSignals::Release() {
  if (released_.exchange(true)) return;
  released_.notify_all();
  // Wakes the watcher from sigwait(). It checks `released_` before acting on the signal.
  // NOLINTNEXTLINE(bugprone-bad-signal-to-kill-thread): the signal is blocked in every thread.
  pthread_kill(watcher_.native_handle(), SIGTERM);
}

bool StopSignals::TakeInterrupt() {
  sigset_t set = StopSet();
  sigdelset(&set, SIGTERM);
  const timespec no_wait = {};
  return sigtimedwait(&set, nullptr, &no_wait) == SIGINT;
}

void StopSignals::EndBy(int signal) {
  log::Flush();
  if (__gcov_dump != nullptr) __gcov_dump();  // A fatal signal skips the exit handlers.
  if (getpid() == 1) _exit(0);
  struct sigaction defaults = {};
  defaults.sa_handler = SIG_DFL;
  sigaction(signal, &defaults, nullptr);
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, signal);
  pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
  kill(getpid(), signal);
  // Every other thread blocks the signal, so it is delivered to this one.
  for (;;) pause();
}

}  // namespace kvorum
