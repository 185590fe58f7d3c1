#include "base/threads/sharded_mutex.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace kvorum {
namespace {

// Most holds last about a microsecond, which is less than sleeping costs. A waiting thread first
// polls this many times, for a few microseconds.
constexpr int kPollsBeforeSleep = 4000;

template <typename T>
bool PollUntilEqual(const std::atomic<T>& variable, T value) {
  for (int polls = 0; polls < kPollsBeforeSleep; ++polls) {
    if (variable.load() == value) return true;
  }
  return false;
}

}  // namespace

// The analysis cannot follow the implementation of a lock.
void ShardedMutex::Lock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  writer_mutex_.Lock();
  writer_.store(Writer::kActive);
  readers_.ForEachInUse([this](Readers& readers) {
    if (readers.load() != 0) AwaitNoReaders(readers);
  });
}

void ShardedMutex::Unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  writer_.store(Writer::kNone, std::memory_order_release);
  writer_mutex_.Unlock();
}

void ShardedMutex::ReaderLock() ABSL_NO_THREAD_SAFETY_ANALYSIS {
  Readers& readers = readers_.local();
  if (TryEnter(readers)) return;
  if (PollUntilEqual(writer_, Writer::kNone) && TryEnter(readers)) return;
  absl::ReaderMutexLock no_writer(&writer_mutex_);
  readers.fetch_add(1);
}

void ShardedMutex::ReaderUnlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { Leave(readers_.local()); }

bool ShardedMutex::TryEnter(Readers& readers) {
  readers.fetch_add(1);
  if (writer_.load() == Writer::kNone) return true;
  Leave(readers);
  return false;
}

void ShardedMutex::Leave(Readers& readers) {
  if (readers.fetch_sub(1) == 1 && writer_.load() == Writer::kAsleep) {
    syscall(SYS_futex, &readers, FUTEX_WAKE_PRIVATE, 1);
  }
}

void ShardedMutex::AwaitNoReaders(Readers& readers) {
  if (PollUntilEqual(readers, uint32_t{0})) return;
  writer_.store(Writer::kAsleep);
  // FUTEX_WAIT returns at once if the count has changed since the load.
  while (const uint32_t count = readers.load()) {
    syscall(SYS_futex, &readers, FUTEX_WAIT_PRIVATE, count, nullptr);
  }
  writer_.store(Writer::kActive);
}

}  // namespace kvorum
