#pragma once
// A fuzz target is a source file with one function, which must return normally for any input:
//
//   KVORUM_FUZZ(bytes) { (void)ParsePem(bytes); }
//
// It is called by libFuzzer (./dev fuzz), or by replay_main.cc, which replays a corpus as a test.

#include <cstddef>
#include <cstdint>
#include <string_view>

#define KVORUM_FUZZ(bytes)                                                  \
  static void TakeBytes(std::string_view bytes);                            \
  extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) { \
    TakeBytes(std::string_view(reinterpret_cast<const char*>(data), size)); \
    return 0;                                                               \
  }                                                                         \
  static void TakeBytes(std::string_view bytes)
