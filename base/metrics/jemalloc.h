#pragma once
// Declares jemalloc's control function as a weak symbol. It is null if jemalloc is not the
// allocator, as in sanitizer builds.

#include <cstddef>

// NOLINTNEXTLINE(readability-identifier-naming): the name belongs to jemalloc.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old, size_t* old_size,
                                             void* given, size_t given_size);
