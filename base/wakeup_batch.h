#pragma once
// WakeupBatch: wake-ups put off until the thread that causes them has nothing else to do.
//
// To wake a thread costs more than what a stage does with one item. A thread that handles events
// in bursts opens a WakeupBatch for as long as it runs and flushes it before it blocks; queues that
// are told that a wake-up may wait then have their consumer woken once a burst. On a thread without
// a batch nothing is put off.
//
//   WakeupBatch wakeups;
//   while (...) {
//     if (!TryNext(&event)) {
//       wakeups.Flush();  // nobody may wait for a thread that waits
//       Next(&event);
//     }
//     Handle(event);      // queue.TryPush(item, cost, Wakeup::kMayWait)
//   }
//
// Threads: a batch belongs to the thread that made it. At most one a thread.

#include <vector>

namespace kvorum {

enum class Wakeup : bool { kNow, kMayWait };

// The work that a thread may do in the place of an idle consumer, rather than wake it.
enum class Help { kNone, kWithoutBlocking, kAny };

class WakeupBatch {
 public:
  // Has a consumer that may sleep on it. Must outlive the flush that follows its Add.
  class Target {
   public:
    virtual ~Target() = default;
    // Wakes the consumer if there is something for it, or does its work if `help` allows that.
    // Thread-safe.
    virtual void WakeIfFilled(Help help) = 0;
  };

  explicit WakeupBatch(Help help = Help::kWithoutBlocking);
  ~WakeupBatch();  // Flush()
  WakeupBatch(const WakeupBatch&) = delete;
  WakeupBatch& operator=(const WakeupBatch&) = delete;

  // Puts a wake-up of `target` into this thread's batch. False: there is none, wake it now.
  static bool Add(Target* target);
  // Likewise, behind all others, also those that the flush itself adds. One target a thread.
  static bool AddLast(Target* target);
  // For a target whose work this thread could do if it might block. False: see to it now.
  static bool HandBack(Target* target);
  bool empty() const { return targets_.empty() && last_ == nullptr; }
  void Flush();
  // Flush for a thread that may be able to block afterwards. The one target that has handed itself
  // back, if any, is not woken: the caller owes it a WakeIfFilled.
  [[nodiscard]] Target* FlushButOne();

 private:
  const Help help_;
  std::vector<Target*> targets_;  // each once
  Target* last_ = nullptr;
  bool takes_back_ = false;
  Target* handed_back_ = nullptr;
};

}  // namespace kvorum
