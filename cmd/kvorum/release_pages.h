#pragma once
// Reduces resident memory by returning unused pages to the kernel.

#include <chrono>

namespace kvorum {

// Drops the resident pages of code and constants of the program and its libraries. Pages that are
// needed again are faulted in from the page cache, 64 KiB at a time. The others, about a third of
// an idle member's memory, stay released. Writable data is not affected.
void ReleaseStartPages();

// Makes jemalloc keep freed pages for `decay` instead of 10 s, unless MALLOC_CONF sets that time. A
// shorter time costs CPU time if the pages are needed again soon.
void ReturnPagesAfter(std::chrono::milliseconds decay);

}  // namespace kvorum
