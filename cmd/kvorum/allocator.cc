// Configures jemalloc, the server's allocator.
//
// Most memory is allocated on one thread and freed on another. For example, a request is allocated
// on a gRPC thread and freed by the WAL, apply or watch stage. With the C library's allocator this
// causes locking, long free-list walks and fragmentation: a put cost 12 to 15 percent more CPU.
//
// jemalloc fixes its maximum number of arenas at the first allocation, from the affinity mask,
// before the CPU budget can be read. It creates an arena only for a thread that would otherwise
// share one, so the arenas in use follow the budget as the threads do.

#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>

#include "base/metrics/jemalloc.h"
#include "base/threads/cpu_budget.h"

// conda-forge's jemalloc replaces free but not aligned_alloc, so it would free blocks of the C
// library's allocator and crash. In a static program, jemalloc's own definition overrides this one.
// NOLINTNEXTLINE(readability-identifier-naming): the name belongs to the C library.
extern "C" [[gnu::weak]] void* aligned_alloc(size_t alignment, size_t size) noexcept {
  return memalign(alignment, size);
}

namespace kvorum {
namespace {

constexpr size_t kMaxAllocatorThreads = 4;  // jemalloc's default, and the most that it accepts.

// A background thread returns free pages to the kernel even while the server is idle. Otherwise the
// memory of a large range read would stay resident until the next request.
//
// `malloc_conf` would start the thread too early. A static glibc allocates memory before it has
// read the program's stack flags, so the thread would request an executable stack, which systemd's
// MemoryDenyWriteExecute= refuses.
[[gnu::constructor]] void StartAllocatorBackgroundThread() {
  const char* const options = std::getenv("MALLOC_CONF");
  const auto configured = [options](const char* option) {
    return options != nullptr && std::strstr(options, option) != nullptr;
  };
  if (mallctl == nullptr || configured("background_thread:")) return;
  if (!configured("max_background_threads:")) {
    size_t threads = std::min(CpuBudget(), kMaxAllocatorThreads);
    mallctl("max_background_threads", nullptr, nullptr, &threads, sizeof(threads));
  }
  bool enabled = true;
  mallctl("background_thread", nullptr, nullptr, &enabled, sizeof(enabled));
}

}  // namespace
}  // namespace kvorum
