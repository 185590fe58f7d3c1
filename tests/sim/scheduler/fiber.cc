#include "tests/sim/scheduler/fiber.h"

#include <sys/mman.h>

#include <cstddef>

#include "base/check.h"
#include "base/threads/wakeup_batch.h"

namespace kvorum::sim {
namespace {

constexpr size_t kFiberStackBytes = 1 << 20;
constexpr size_t kFiberGuardBytes = 64 << 10;  // A stack overflow faults here.

}  // namespace

Fiber::Fiber(void (*entry)())
    : stack_(mmap(nullptr, kFiberStackBytes, PROT_READ | PROT_WRITE,
                  MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0)) {
  CHECK(stack_ != MAP_FAILED);
  CHECK_EQ(mprotect(stack_, kFiberGuardBytes, PROT_NONE), 0);
  CHECK_EQ(getcontext(&context_), 0);
  context_.uc_stack.ss_sp = stack_;
  context_.uc_stack.ss_size = kFiberStackBytes;
  makecontext(&context_, entry, 0);
}

Fiber::~Fiber() {
  if (stack_ != nullptr) munmap(stack_, kFiberStackBytes);
}

void Fiber::SwitchTo(Fiber& next) {
  WakeupBatch* const batch = WakeupBatch::Exchange(nullptr);
  CHECK_EQ(swapcontext(&context_, &next.context_), 0);
  WakeupBatch::Exchange(batch);
}

}  // namespace kvorum::sim
