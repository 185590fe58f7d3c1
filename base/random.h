#pragma once
// An injectable random number generator. Tests and simulations use a fixed seed, and production
// seeds it from the kernel.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace kvorum {

// Not thread-safe, so each stage has its own instance.
class Random {
 public:
  virtual ~Random() = default;
  virtual uint64_t Next() = 0;
  // Returns a uniformly distributed value in [0, n). REQUIRES: n > 0.
  uint64_t Uniform(uint64_t n);
};

// Returns a generator whose sequence depends only on `seed`, on every platform.
std::unique_ptr<Random> NewSeededRandom(uint64_t seed);
// Returns a generator seeded from getrandom(2). Its output is predictable, so never use it for
// secrets.
std::unique_ptr<Random> NewSystemRandom();

// Returns `n` cryptographically secure bytes from the kernel. Thread-safe. REQUIRES: n <= 256.
std::string SecretBytes(size_t n);

}  // namespace kvorum
