#include "cmd/kvorumutl/commands/interrupt_watcher.h"

#include <semaphore.h>

#include <atomic>
#include <cerrno>
#include <utility>

#include "base/start_thread.h"

namespace kvorum::utl {
namespace {

std::atomic<int> g_interrupt_signal = 0;
sem_t g_interrupt_wakeup;

void NoteInterrupt(int signal) {
  const int saved_errno = errno;
  g_interrupt_signal = signal;
  sem_post(&g_interrupt_wakeup);
  errno = saved_errno;
}

}  // namespace

InterruptWatcher::InterruptWatcher(std::function<void()> on_interrupt) {
  g_interrupt_signal = 0;
  sem_init(&g_interrupt_wakeup, /*pshared=*/0, /*value=*/0);
  StatusOr<std::thread> thread = StartThread("interrupt", [cancel = std::move(on_interrupt)] {
    while (sem_wait(&g_interrupt_wakeup) != 0 && errno == EINTR) {
    }
    if (received() != 0) cancel();
  });
  // Without the thread, the command still notices the signal through received().
  if (thread.ok()) thread_ = *std::move(thread);
  struct sigaction action = {};
  action.sa_handler = NoteInterrupt;
  action.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
  for (size_t i = 0; i < kSignals.size(); ++i) {
    sigaction(kSignals[i], nullptr, &previous_[i]);
    if (previous_[i].sa_handler != SIG_IGN) sigaction(kSignals[i], &action, nullptr);
  }
}

InterruptWatcher::~InterruptWatcher() {
  for (size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &previous_[i], nullptr);
  sem_post(&g_interrupt_wakeup);
  if (thread_.joinable()) thread_.join();
  sem_destroy(&g_interrupt_wakeup);
}

int InterruptWatcher::received() { return g_interrupt_signal; }

}  // namespace kvorum::utl
