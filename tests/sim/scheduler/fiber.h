#pragma once
// A Fiber is a call stack that runs on the OS thread of whoever switches to it.

#include <ucontext.h>

namespace kvorum::sim {

class Fiber {
 public:
  // Represents the stack of the calling thread.
  Fiber() = default;
  // Allocates a stack, on which the first switch calls `entry`. That function must not return.
  explicit Fiber(void (*entry)());
  // Frees the stack without running the destructors of the objects on it.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Suspends this fiber, which must be the running one, until another fiber switches back to it.
  void SwitchTo(Fiber& next);

 private:
  ucontext_t context_ = {};
  void* stack_ = nullptr;
};

}  // namespace kvorum::sim
