#pragma once
// A 64-bit hash of integers that is the same in every process and release, unlike absl::Hash.
// Members compare sums of these hashes, so the result must never change. It is not cryptographic.

#include <cstdint>

namespace kvorum {

// Returns the hash of `values`, which depends on their order.
template <typename... Integers>
constexpr uint64_t Mix(Integers... values) {
  uint64_t hash = 0;
  const auto add = [&hash](uint64_t value) {
    // One step of the SplitMix64 generator.
    hash += value + 0x9e3779b97f4a7c15;
    hash = (hash ^ (hash >> 30)) * 0xbf58476d1ce4e5b9;
    hash = (hash ^ (hash >> 27)) * 0x94d049bb133111eb;
    hash ^= hash >> 31;
  };
  (add(static_cast<uint64_t>(values)), ...);
  return hash;
}

}  // namespace kvorum
