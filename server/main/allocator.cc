// Configures jemalloc, the server's allocator.
//
// Most memory is allocated on one thread and freed on another. For example, a request is allocated
// on a gRPC thread and freed by the WAL, apply or watch stage. With the C library's allocator this
// causes locking, long free-list walks and fragmentation: a put cost 12 to 15 percent more CPU.

#include <cstdlib>
#include <cstring>

#include "base/metrics/jemalloc.h"

namespace kvorum::server {
namespace {

// A background thread returns free pages to the kernel even while the server is idle. Otherwise the
// memory of a large range read would stay resident until the next request.
//
// `malloc_conf` would start the thread too early. A static glibc allocates memory before it has
// read the program's stack flags, so the thread would request an executable stack, which systemd's
// MemoryDenyWriteExecute= refuses.
[[gnu::constructor]] void StartAllocatorBackgroundThread() {
  const char* const options = std::getenv("MALLOC_CONF");
  if (options != nullptr && std::strstr(options, "background_thread:") != nullptr) return;
  bool enabled = true;
  if (mallctl != nullptr) mallctl("background_thread", nullptr, nullptr, &enabled, sizeof(enabled));
}

}  // namespace
}  // namespace kvorum::server
