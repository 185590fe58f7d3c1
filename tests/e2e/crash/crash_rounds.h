#pragma once
// Helpers for the tests that kill processes repeatedly.

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <random>
#include <string>
#include <vector>

#include "tests/e2e/cluster.h"

namespace kvorum::e2e {

// Returns a generator seeded from $KVORUM_SEED, or randomly if that is unset. Prints the seed.
std::mt19937_64 SeededRandom();

// Returns incompressible bytes.
std::string RandomBytes(std::mt19937_64* random, size_t size);

// Polls `condition`. Returns false if it does not become true within the timeout `timeout`.
bool Comes(const std::function<bool()>& condition, std::chrono::seconds timeout = kWaitTimeout);

template <typename T>
bool IsReady(const std::future<T>& future) {
  return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

// Chooses random delays after which to kill an operation, based on the duration of its last
// complete run.
class Delays {
 public:
  std::chrono::microseconds Choose(std::mt19937_64* random) {
    longest_ += longest_ / 16;
    return std::chrono::microseconds((*random)() % static_cast<uint64_t>(longest_.count()));
  }
  // Records the duration of a run that completed.
  void Learn(std::chrono::nanoseconds took) {
    longest_ =
        std::chrono::duration_cast<std::chrono::microseconds>(took) + std::chrono::microseconds(1);
  }

 private:
  std::chrono::microseconds longest_ = std::chrono::milliseconds(100);
};

// Returns the size of a directory tree or file in bytes. Ignores files that are removed meanwhile.
uint64_t BytesBelow(const std::filesystem::path& path, const std::string& extension = "");

// Returns the files left by interrupted operations in a member's directory: everything except the
// WAL, one store and the retained snapshot files.
std::vector<std::string> Leftovers(const std::string& data_dir);

}  // namespace kvorum::e2e
