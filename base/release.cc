#include "base/release.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <vector>

#include "base/strings.h"

namespace kvorum {

std::string Release::text() const { return StrCat(major, ".", minor, ".", patch); }
std::string Release::minor_text() const { return StrCat(major, ".", minor); }

std::optional<Release> ParseMajorMinor(std::string_view text) {
  const std::vector<std::string> parts = absl::StrSplit(ToAbsl(text), absl::MaxSplits('.', 2));
  Release release;
  if (parts.size() < 2 || !absl::SimpleAtoi(parts[0], &release.major) ||
      !absl::SimpleAtoi(parts[1], &release.minor)) {
    return std::nullopt;
  }
  return release;
}

std::optional<Release> ParseRelease(std::string_view text) {
  std::optional<Release> release = ParseMajorMinor(text);
  if (!release) return std::nullopt;
  const size_t second_dot = text.find('.', text.find('.') + 1);
  if (second_dot != std::string_view::npos &&
      !absl::SimpleAtoi(ToAbsl(text.substr(second_dot + 1)), &release->patch)) {
    return std::nullopt;
  }
  if (std::min({release->major, release->minor, release->patch}) < 0) return std::nullopt;
  return release;
}

}  // namespace kvorum
