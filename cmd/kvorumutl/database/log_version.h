#pragma once
// Determines the minimum etcd version that can read a range of the Raft log. It is the highest
// version with which the proto files annotate any message, field or enum value in the entries.
//
// Follows etcd server/storage/wal/version.go.

#include <optional>
#include <span>

#include "base/raft_entry.h"
#include "base/release.h"
#include "base/status.h"

namespace kvorum::utl {

// Returns the minimum version for `entries`, or nullopt if there are none. Returns DataLoss if an
// entry is not a valid etcd request.
StatusOr<std::optional<Release>> MinimalRelease(std::span<const LogEntry> entries);

}  // namespace kvorum::utl
