#pragma once
// A linear congruential generator for tests whose expected values come from a Go program that
// generates the same inputs.

#include <cstdint>

namespace kvorum::server {

class PortableRandom {
 public:
  int Below(int limit) {
    state_ = state_ * 1664525 + 1013904223;
    return static_cast<int>(state_ >> 8) % limit;
  }

 private:
  uint32_t state_ = 1;
};

}  // namespace kvorum::server
