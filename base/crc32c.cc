#include "base/crc32c.h"

#include <algorithm>

#include <boost/crc.hpp>

#include "base/bytes.h"

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <asm/hwcap.h>
#include <sys/auxv.h>
#endif

namespace kvorum {
namespace {

uint32_t ReverseBits(uint32_t v) {
  uint32_t reversed = 0;
  for (int i = 0; i < 32; ++i, v >>= 1) reversed = (reversed << 1) | (v & 1);
  return reversed;
}

// The CPU's CRC instructions, which omit the initial and final inversions of CRC-32C.
#if defined(__x86_64__)
#define KVORUM_CRC_TARGET __attribute__((target("sse4.2")))
KVORUM_CRC_TARGET uint32_t AddWord(uint32_t crc, uint64_t word) {
  return static_cast<uint32_t>(_mm_crc32_u64(crc, word));
}
KVORUM_CRC_TARGET uint32_t AddByte(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }
bool HaveHardware() { return __builtin_cpu_supports("sse4.2"); }
#elif defined(__aarch64__)
#define KVORUM_CRC_TARGET __attribute__((target("+crc")))
KVORUM_CRC_TARGET uint32_t AddWord(uint32_t crc, uint64_t word) { return __crc32cd(crc, word); }
KVORUM_CRC_TARGET uint32_t AddByte(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }
bool HaveHardware() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#endif

#ifdef KVORUM_CRC_TARGET
constexpr size_t kWordBytes = sizeof(uint64_t);
// The instruction has a latency of three cycles and a throughput of one per cycle, so three lanes
// of the input are processed in parallel.
constexpr size_t kLaneBytes = 512;

uint64_t WordAt(const char* bytes) { return ReadLittleEndian64({bytes, kWordBytes}); }

// Advances a CRC over one lane of zeros. The operation is linear, so it uses one lookup table for
// each byte of the CRC.
class LaneShift {
 public:
  KVORUM_CRC_TARGET LaneShift() {
    for (size_t byte = 0; byte < 4; ++byte) {
      for (uint32_t value = 0; value < 256; ++value) {
        uint32_t crc = value << 8 * byte;
        for (size_t at = 0; at < kLaneBytes; at += kWordBytes) crc = AddWord(crc, 0);
        tables_[byte][value] = crc;
      }
    }
  }
  uint32_t operator()(uint32_t crc) const {
    return tables_[0][crc & 0xff] ^ tables_[1][crc >> 8 & 0xff] ^ tables_[2][crc >> 16 & 0xff] ^
           tables_[3][crc >> 24];
  }

 private:
  uint32_t tables_[4][256];
};

KVORUM_CRC_TARGET uint32_t AddThreeLanes(uint32_t first, const char* bytes) {
  static const LaneShift shift;
  uint32_t second = 0;
  uint32_t third = 0;
  for (const char* at = bytes; at < bytes + kLaneBytes; at += kWordBytes) {
    first = AddWord(first, WordAt(at));
    second = AddWord(second, WordAt(at + kLaneBytes));
    third = AddWord(third, WordAt(at + 2 * kLaneBytes));
  }
  return shift(shift(first) ^ second) ^ third;
}

KVORUM_CRC_TARGET uint32_t Crc32cHardware(uint32_t previous, std::string_view bytes) {
  uint32_t crc = ~previous;
  for (; bytes.size() >= 3 * kLaneBytes; bytes.remove_prefix(3 * kLaneBytes)) {
    // The hardware prefetcher does not recognize the three-lane access pattern.
    for (size_t at = 6 * kLaneBytes; at < std::min(bytes.size(), 9 * kLaneBytes); at += 64) {
      __builtin_prefetch(bytes.data() + at);
    }
    crc = AddThreeLanes(crc, bytes.data());
  }
  for (; bytes.size() >= kWordBytes; bytes.remove_prefix(kWordBytes)) {
    crc = AddWord(crc, WordAt(bytes.data()));
  }
  for (const char byte : bytes) crc = AddByte(crc, static_cast<uint8_t>(byte));
  return ~crc;
}
#endif

}  // namespace

uint32_t Crc32c(uint32_t previous, std::string_view bytes) {
#ifdef KVORUM_CRC_TARGET
  static const bool have_hardware = HaveHardware();
  if (have_hardware) return Crc32cHardware(previous, bytes);
#endif
  return Crc32cPortable(previous, bytes);
}

uint32_t Crc32cPortable(uint32_t previous, std::string_view bytes) {
  // Boost expects the initial remainder unreflected, so its bits must be reversed. Plain ~previous
  // would be correct only for bit palindromes.
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc(
      ReverseBits(~previous));
  crc.process_bytes(bytes.data(), bytes.size());
  return crc.checksum();
}

}  // namespace kvorum
