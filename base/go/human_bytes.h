#pragma once
// Formats sizes like Go's humanize.Bytes: "0 B", "999 B", "1.0 kB", "2.1 GB".

#include <cstdint>
#include <string>

namespace kvorum {

// Uses powers of 1,000, with one decimal for scaled values below 10.
std::string HumanBytes(uint64_t bytes);

}  // namespace kvorum
