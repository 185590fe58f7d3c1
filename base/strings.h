#pragma once
// Versions of absl::StrCat and StrAppend that accept std::string_view. Debian builds Abseil as
// C++14, where absl::string_view is a separate type with no conversion to or from std::string_view.

#include <absl/strings/str_cat.h>
#include <absl/strings/string_view.h>

#include <string>
#include <string_view>
#include <type_traits>

namespace kvorum {

inline absl::string_view ToAbsl(std::string_view s) { return {s.data(), s.size()}; }
// Converts an absl::string_view, such as the result of Status::message().
inline std::string_view ToStd(absl::string_view s) { return {s.data(), s.size()}; }

namespace strings_internal {
template <typename T>
decltype(auto) Chunk(const T& chunk) {
  if constexpr (std::is_same_v<T, std::string_view>) {
    return ToAbsl(chunk);
  } else {
    return chunk;
  }
}
}  // namespace strings_internal

// Concatenates strings, numbers and formatters such as absl::Hex(n) or absl::Dec(n,
// absl::kZeroPad6).
template <typename... Chunks>
[[nodiscard]] std::string StrCat(const Chunks&... chunks) {
  return absl::StrCat(strings_internal::Chunk(chunks)...);
}
template <typename... Chunks>
void StrAppend(std::string* out, const Chunks&... chunks) {
  absl::StrAppend(out, strings_internal::Chunk(chunks)...);
}

}  // namespace kvorum
