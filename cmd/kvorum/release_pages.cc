#include "cmd/kvorum/release_pages.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <string>

#include "base/metrics/jemalloc.h"

namespace kvorum {
namespace {

// Releases the read-only segments of one loaded object. This is safe because they match the file.
int ReleaseObject(dl_phdr_info* object, size_t /*size*/, void* /*context*/) {
  const auto page = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  for (int i = 0; i < object->dlpi_phnum; ++i) {
    const ElfW(Phdr) & segment = object->dlpi_phdr[i];
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
    const uintptr_t begin = object->dlpi_addr + segment.p_vaddr;
    const uintptr_t first = (begin + page - 1) / page * page;
    const uintptr_t last = (begin + segment.p_filesz) / page * page;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as integers.
    if (first < last) madvise(reinterpret_cast<void*>(first), last - first, MADV_DONTNEED);
  }
  return 0;
}

}  // namespace

void ReleaseStartPages() { dl_iterate_phdr(ReleaseObject, nullptr); }

// Sets the decay time for future arenas, and then for the existing ones.
void ReturnPagesAfter(std::chrono::milliseconds decay) {
  const char* const options = std::getenv("MALLOC_CONF");
  const bool configured = options != nullptr && std::strstr(options, "dirty_decay_ms:") != nullptr;
  if (mallctl == nullptr || configured) return;
  ssize_t decay_ms = decay.count();
  mallctl("arenas.dirty_decay_ms", nullptr, nullptr, &decay_ms, sizeof(decay_ms));
  unsigned arenas = 0;
  size_t size = sizeof(arenas);
  mallctl("arenas.narenas", &arenas, &size, nullptr, 0);
  for (unsigned i = 0; i < arenas; ++i) {
    const std::string name = "arena." + std::to_string(i) + ".dirty_decay_ms";
    mallctl(name.c_str(), nullptr, nullptr, &decay_ms, sizeof(decay_ms));
  }
}

}  // namespace kvorum
