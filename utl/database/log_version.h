#pragma once
// Determines the minimum etcd version that can read a range of the Raft log. It is the highest
// version with which the proto files annotate any message, field or enum value in the entries.
//
// Follows etcd server/storage/wal/version.go.

#include <compare>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/raft_entry.h"
#include "base/status.h"

namespace kvorum::utl {

// An etcd version, such as 3.7 or 3.7.1.
struct Release {
  int major = 0;
  int minor = 0;
  int patch = 0;

  friend auto operator<=>(const Release&, const Release&) = default;
  std::string text() const;        // "3.7.0"
  std::string minor_text() const;  // "3.7"
};

// Parses "3.7" or "3.7.1". Returns nullopt for any other form.
std::optional<Release> ParseRelease(std::string_view text);

// Returns the minimum version for `entries`, or nullopt if there are none. Returns DataLoss if an
// entry is not a valid etcd request.
StatusOr<std::optional<Release>> MinimalRelease(std::span<const LogEntry> entries);

}  // namespace kvorum::utl
