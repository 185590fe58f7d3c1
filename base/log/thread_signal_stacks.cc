// Gives every thread an alternate signal stack, so that the crash handler can report a stack
// overflow. RocksDB and gRPC start threads of their own, so this file interposes pthread_create.
// It is linked directly into a program, and never together with a sanitizer, which does the same.

#include <absl/cleanup/cleanup.h>
#include <dlfcn.h>
#include <pthread.h>
#include <sys/mman.h>

#include <new>

#include "base/log/crash_handler.h"

namespace kvorum {
namespace {

// One mapping per thread. Its pages use no memory until they are written. malloc is avoided because
// the allocator starts threads too.
struct SignalStackMapping {
  char stack[kSignalStackBytes];
  void* (*routine)(void*);
  void* argument;
};

void* RunWithSignalStack(void* memory) {
  auto* const mapping = static_cast<SignalStackMapping*>(memory);
  UseSignalStack(mapping->stack);
  const absl::Cleanup release = [mapping] {
    UseSignalStack({});
    munmap(mapping, sizeof(*mapping));
  };
  return mapping->routine(mapping->argument);
}

int CreateWithSignalStack(decltype(&pthread_create) create, pthread_t* thread,
                          const pthread_attr_t* attributes, void* (*routine)(void*),
                          void* argument) {
  void* const memory = mmap(nullptr, sizeof(SignalStackMapping), PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (memory == MAP_FAILED) return create(thread, attributes, routine, argument);
  auto* const mapping = new (memory) SignalStackMapping;
  mapping->routine = routine;
  mapping->argument = argument;
  const int error = create(thread, attributes, RunWithSignalStack, mapping);
  if (error != 0) munmap(mapping, sizeof(*mapping));
  return error;
}

}  // namespace
}  // namespace kvorum

#ifdef KVORUM_STATIC
// A static program has no dlsym(). The linker's --wrap option redirects the calls instead.
// NOLINTBEGIN(clang-diagnostic-reserved-identifier,readability-identifier-naming)
extern "C" decltype(pthread_create) __real_pthread_create;

extern "C" int __wrap_pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                                     void* (*routine)(void*), void* argument) noexcept {
  return kvorum::CreateWithSignalStack(__real_pthread_create, thread, attributes, routine,
                                       argument);
}
// NOLINTEND(clang-diagnostic-reserved-identifier,readability-identifier-naming)
#else
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes,
                              void* (*routine)(void*), void* argument) noexcept {
  static const auto create =
      reinterpret_cast<decltype(&pthread_create)>(dlsym(RTLD_NEXT, "pthread_create"));
  return kvorum::CreateWithSignalStack(create, thread, attributes, routine, argument);
}
#endif
