#pragma once
// A fuzz target is a file NAME_fuzz.cc with one function, which must return normally for any input:
//
//   namespace kvorum::tls::pem_fuzz {
//   KVORUM_FUZZ(pem, bytes) { (void)ParsePem(bytes); }
//   }
//
// libFuzzer calls the function in a program that has only this target (./dev fuzz). Other builds
// compile all targets together with replay_main.cc, so each target needs a namespace of its own.

#include <cstddef>
#include <cstdint>
#include <string_view>

#ifdef KVORUM_FUZZER

#define KVORUM_FUZZ(name, bytes)                                               \
  static void FuzzOneInput(std::string_view bytes);                            \
  extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {    \
    FuzzOneInput(std::string_view(reinterpret_cast<const char*>(data), size)); \
    return 0;                                                                  \
  }                                                                            \
  static void FuzzOneInput(std::string_view bytes)

#else

namespace kvorum {

using FuzzTarget = void (*)(std::string_view bytes);

// Makes `target` available to the replayer. Returns true, so that it can initialize a constant.
bool RegisterFuzzTarget(const char* name, FuzzTarget target);

}  // namespace kvorum

#define KVORUM_FUZZ(name, bytes)                                                               \
  static void FuzzOneInput(std::string_view bytes);                                            \
  [[maybe_unused]] const bool kRegistered = ::kvorum::RegisterFuzzTarget(#name, FuzzOneInput); \
  static void FuzzOneInput(std::string_view bytes)

#endif
