// Tells ThreadSanitizer about the happens-before edges of absl::Mutex. This file is linked into
// every binary of the tsan preset, and into no others.
//
// The packaged Abseil is not instrumented, so ThreadSanitizer sees neither its atomics nor its
// annotations, and reports all accesses that a Mutex protects as races. The functions below
// interpose Abseil's at dynamic link time, for this program and its libraries. They call the
// originals, and annotate each unlock as a release and each lock as an acquire.

#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <dlfcn.h>
#include <sanitizer/tsan_interface.h>

#include <type_traits>

#include <boost/config/helper_macros.hpp>

#include "base/check.h"

namespace {

// Returns Abseil's own definition of the function with this mangled name.
template <typename Function>
Function* Original(const char* name) {
  void* const address = dlsym(RTLD_NEXT, name);
  CHECK(address != nullptr) << name;
  return reinterpret_cast<Function*>(address);
}

using absl::Condition;
using absl::CondVar;
using absl::Mutex;

void Acquire(Mutex* mutex) { __tsan_acquire(mutex); }
void Release(Mutex* mutex) { __tsan_release(mutex); }

// Abseil evaluates a Condition under the lock, but on any thread and after that thread's Release.
// This wrapper annotates each evaluation as a critical section of its own.
class AnnotatedCondition {
 public:
  AnnotatedCondition(Mutex* mutex, const Condition* inner) : mutex_(mutex), inner_(inner) {}
  Condition Get() { return {&Evaluate, static_cast<void*>(this)}; }

 private:
  // Not instrumented, because it must read `mutex_` before it can acquire it.
  [[gnu::no_sanitize_thread]] static bool Evaluate(void* argument) {
    const auto* self = static_cast<const AnnotatedCondition*>(argument);
    Acquire(self->mutex_);
    const bool satisfied = self->inner_->Eval();
    Release(self->mutex_);
    return satisfied;
  }

  Mutex* const mutex_;
  const Condition* const inner_;
};

}  // namespace

// Calls member functions as free functions whose first argument is `this`. The mangled name
// contains the inline namespace of Debian's build, such as "debian3".
#define KVORUM_ORIGINAL(function, prefix, mangled)                            \
  static std::type_identity_t<function>* const original = Original<function>( \
      prefix "4absl7" BOOST_STRINGIZE(ABSL_OPTION_INLINE_NAMESPACE_NAME) mangled)

namespace absl {
ABSL_NAMESPACE_BEGIN

void Mutex::Lock() {
  KVORUM_ORIGINAL(void(Mutex*), "_ZN", "5Mutex4LockEv");
  original(this);
  Acquire(this);
}
void Mutex::Unlock() {
  KVORUM_ORIGINAL(void(Mutex*), "_ZN", "5Mutex6UnlockEv");
  Release(this);
  original(this);
}
bool Mutex::TryLock() {
  KVORUM_ORIGINAL(bool(Mutex*), "_ZN", "5Mutex7TryLockEv");
  const bool locked = original(this);
  if (locked) Acquire(this);
  return locked;
}
void Mutex::ReaderLock() {
  KVORUM_ORIGINAL(void(Mutex*), "_ZN", "5Mutex10ReaderLockEv");
  original(this);
  Acquire(this);
}
// This also orders readers with each other, so a write under a reader lock goes undetected.
void Mutex::ReaderUnlock() {
  KVORUM_ORIGINAL(void(Mutex*), "_ZN", "5Mutex12ReaderUnlockEv");
  Release(this);
  original(this);
}
bool Mutex::ReaderTryLock() {
  KVORUM_ORIGINAL(bool(Mutex*), "_ZN", "5Mutex13ReaderTryLockEv");
  const bool locked = original(this);
  if (locked) Acquire(this);
  return locked;
}

// Waiting releases and reacquires the lock inside Abseil.
#if ABSL_LTS_RELEASE_VERSION >= 20240722  // The public functions are inline wrappers of these.
using synchronization_internal::KernelTimeout;
bool Mutex::AwaitCommon(const Condition& condition, KernelTimeout timeout) {
  KVORUM_ORIGINAL(bool(Mutex*, const Condition&, KernelTimeout), "_ZN",
                  "5Mutex11AwaitCommonERKNS0_9ConditionENS0_24synchronization_internal"
                  "13KernelTimeoutE");
  AnnotatedCondition annotated(this, &condition);
  Release(this);
  const bool satisfied = original(this, annotated.Get(), timeout);
  Acquire(this);
  return satisfied;
}
bool Mutex::LockWhenCommon(const Condition& condition, KernelTimeout timeout, bool write) {
  write ? Lock() : ReaderLock();
  return AwaitCommon(condition, timeout);
}
bool CondVar::WaitCommon(Mutex* mutex, KernelTimeout timeout) {
  KVORUM_ORIGINAL(
      bool(CondVar*, Mutex*, KernelTimeout), "_ZN",
      "7CondVar10WaitCommonEPNS0_5MutexENS0_24synchronization_internal13KernelTimeoutE");
  Release(mutex);
  const bool timed_out = original(this, mutex, timeout);
  Acquire(mutex);
  return timed_out;
}
#else
void Mutex::Await(const Condition& condition) {
  KVORUM_ORIGINAL(void(Mutex*, const Condition&), "_ZN", "5Mutex5AwaitERKNS0_9ConditionE");
  AnnotatedCondition annotated(this, &condition);
  Release(this);
  original(this, annotated.Get());
  Acquire(this);
}
bool Mutex::AwaitWithTimeout(const Condition& condition, absl::Duration timeout) {
  KVORUM_ORIGINAL(bool(Mutex*, const Condition&, absl::Duration), "_ZN",
                  "5Mutex16AwaitWithTimeoutERKNS0_9ConditionENS0_8DurationE");
  AnnotatedCondition annotated(this, &condition);
  Release(this);
  const bool satisfied = original(this, annotated.Get(), timeout);
  Acquire(this);
  return satisfied;
}
void Mutex::LockWhen(const Condition& condition) {
  Lock();
  Await(condition);
}
void CondVar::Wait(Mutex* mutex) {
  KVORUM_ORIGINAL(void(CondVar*, Mutex*), "_ZN", "7CondVar4WaitEPNS0_5MutexE");
  Release(mutex);
  original(this, mutex);
  Acquire(mutex);
}
bool CondVar::WaitWithTimeout(Mutex* mutex, absl::Duration timeout) {
  KVORUM_ORIGINAL(bool(CondVar*, Mutex*, absl::Duration), "_ZN",
                  "7CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE");
  Release(mutex);
  const bool timed_out = original(this, mutex, timeout);
  Acquire(mutex);
  return timed_out;
}
bool CondVar::WaitWithDeadline(Mutex* mutex, absl::Time deadline) {
  KVORUM_ORIGINAL(bool(CondVar*, Mutex*, absl::Time), "_ZN",
                  "7CondVar16WaitWithDeadlineEPNS0_5MutexENS0_4TimeE");
  Release(mutex);
  const bool timed_out = original(this, mutex, deadline);
  Acquire(mutex);
  return timed_out;
}
#endif

void Notification::Notify() {
  KVORUM_ORIGINAL(void(Notification*), "_ZN", "12Notification6NotifyEv");
  __tsan_release(this);
  original(this);
}
void Notification::WaitForNotification() const {
  KVORUM_ORIGINAL(void(const Notification*), "_ZNK", "12Notification19WaitForNotificationEv");
  original(this);
  __tsan_acquire(const_cast<Notification*>(this));
}

ABSL_NAMESPACE_END
}  // namespace absl
