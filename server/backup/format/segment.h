#pragma once
// The contents of a segment: committed Raft entries without secrets, each with a time.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/raft_entry.h"
#include "base/status.h"
#include "server/backup/format/anchor.h"
#include "server/backup/format/keys.h"
#include "server/backup/format/names.h"
#include "server/backup/store/object_store.h"

namespace kvorum::server::backup {

// The settings of a member on which the result of an entry depends. The default values are part of
// the layout.
struct ApplySettings {
  int64_t min_lease_ttl_seconds = 2;  // It follows from --election-timeout.
  int64_t max_learners = 1;

  friend bool operator==(const ApplySettings&, const ApplySettings&) = default;
};

struct TimedEntry {
  LogEntry entry;
  Timestamp time;  // A time by which the uploading member had applied the entry.
  ApplySettings settings;
  std::optional<Anchor> previous;  // Only in the first entry: the anchor of the index before it.
};

// The largest encoded segment that can be read. It exceeds the largest entry, which has 2 GiB.
inline constexpr uint64_t kMaxSegmentBytes = uint64_t{3} << 30;

// Returns `entry` without login tokens and clear-text passwords. Applying the result changes the
// stored state as the original does. It is deterministic and idempotent, and returns other entries
// without parsing their requests. A login also loses its user name, so that it creates no token.
LogEntry WithoutSecrets(const LogEntry& entry);

// Returns the ID of the request or membership change in `entry`, or 0 if it has none.
uint64_t RequestIdOf(const LogEntry& entry);

// Returns a serialized backuppb::Segment, to which it applies WithoutSecrets. REQUIRES: `entries`
// is not empty, its indexes are consecutive, and its times never decrease.
std::string EncodeSegment(std::span<const TimedEntry> entries);

// Reads a segment, and checks that it holds the entries of its name.
StatusOr<std::vector<TimedEntry>> ReadSegment(ObjectStore& store, const KeyRing& keys,
                                              std::string_view timeline, const SegmentName& name);

}  // namespace kvorum::server::backup
