#pragma once
// Release is an etcd version number, as used for server, cluster and storage versions.
//
// Two inputs must be full semantic versions and have stricter parsers: the target of a downgrade
// request and the version headers of a peer request.

#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

struct Release {
  int major = 0;
  int minor = 0;
  int patch = 0;

  friend auto operator<=>(const Release&, const Release&) = default;
  std::string text() const;        // "3.7.0"
  std::string minor_text() const;  // "3.7"
};

// Parses the first two numbers of a version such as "3.7.1-rc.0" and ignores the rest, so `patch`
// is 0. Returns nullopt if either number is missing.
std::optional<Release> ParseMajorMinor(std::string_view text);

// Parses "3.7" or "3.7.1". Returns nullopt for any other form and for negative numbers.
std::optional<Release> ParseRelease(std::string_view text);

}  // namespace kvorum
