#pragma once
// Returns the CRC-32C (Castagnoli) of `bytes`, continuing from `previous` like Go's crc32.Update:
// Crc32c(Crc32c(0, a), b) == Crc32c(0, a + b), and Crc32c(0, "") == 0. Uses the SSE4.2 or ARMv8
// instructions if available.

#include <cstdint>
#include <string_view>

namespace kvorum {

uint32_t Crc32c(uint32_t previous, std::string_view bytes);

// The software fallback of Crc32c, which is about 20 times slower. Tests compare the two.
uint32_t Crc32cPortable(uint32_t previous, std::string_view bytes);

}  // namespace kvorum
