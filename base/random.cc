#include "base/random.h"

#include <sys/random.h>

#include <array>
#include <random>

#include "base/check.h"

namespace kvorum {
namespace {

// The C++ standard specifies this engine's output exactly, so seeds are portable.
class MersenneTwister : public Random {
 public:
  explicit MersenneTwister(uint64_t seed) : engine_(seed) {}
  explicit MersenneTwister(std::seed_seq& seeds) : engine_(seeds) {}
  uint64_t Next() override { return engine_(); }

 private:
  std::mt19937_64 engine_;
};

// getrandom blocks until the entropy pool is initialized, and never returns a short read for up to
// 256 bytes.
void FillFromKernel(void* bytes, size_t n) {
  CHECK_LE(n, 256u);
  CHECK_EQ(getrandom(bytes, n, 0), static_cast<ssize_t>(n));
}

}  // namespace

uint64_t Random::Uniform(uint64_t n) {
  CHECK_GT(n, 0u);
  // Rejects values below 2^64 mod n to avoid modulo bias.
  const uint64_t skipped = (0 - n) % n;
  uint64_t value = Next();
  while (value < skipped) value = Next();
  return value % n;
}

std::unique_ptr<Random> NewSeededRandom(uint64_t seed) {
  return std::make_unique<MersenneTwister>(seed);
}

std::unique_ptr<Random> NewSystemRandom() {
  std::array<uint32_t, 8> words;
  FillFromKernel(words.data(), sizeof(words));
  std::seed_seq seeds(words.begin(), words.end());
  return std::make_unique<MersenneTwister>(seeds);
}

std::string SecretBytes(size_t n) {
  std::string bytes(n, '\0');
  FillFromKernel(bytes.data(), n);
  return bytes;
}

}  // namespace kvorum
