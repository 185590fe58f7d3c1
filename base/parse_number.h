#pragma once
// Strict integer parsing. Unlike absl::SimpleAtoi, it rejects whitespace, "+" and "0x".

#include <charconv>
#include <optional>
#include <string_view>

namespace kvorum {

// Returns nullopt unless all of `text` is a number that fits in `Integer`.
template <typename Integer>
std::optional<Integer> ParseNumber(std::string_view text, int base = 10) {
  Integer value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, base);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

}  // namespace kvorum
