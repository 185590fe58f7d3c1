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
#include "features/backup/format/anchor.h"
#include "features/backup/format/keys.h"
#include "features/backup/format/names.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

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

// The limits of a reader, which admit the segments of every release. A member ends a segment once
// it has 4 MiB, so only the last entry can be large. It accepts requests of at most 1023 MiB from
// clients, and messages of at most 512 MiB from peers.
inline constexpr uint64_t kMaxSegmentBytesBesidesLastData = 16 << 20;
inline constexpr uint64_t kMaxEntryDataBytes = 1 << 30;
// With the default of --max-request-bytes, no segment exceeds this size.
inline constexpr uint64_t kSmallSegmentBytes = 8 << 20;

// Returns `entry` without login tokens and clear-text passwords. Applying the result changes the
// stored state as the original does. It is deterministic and idempotent, and returns other entries
// without parsing their requests. A login also loses its user name, so that it creates no token.
LogEntry WithoutSecrets(const LogEntry& entry);

// Returns the ID of the request or membership change in `entry`, or 0 if it has none.
uint64_t RequestIdOf(const LogEntry& entry);

// Returns a serialized backuppb::Segment, to which it applies WithoutSecrets. REQUIRES: `entries`
// is not empty, its indexes are consecutive, and its times never decrease.
std::string EncodeSegment(std::span<const TimedEntry> entries);

// Reads a segment, and checks that it holds the entries of its name. If the last entry exceeds
// kSmallSegmentBytes, it first checks the whole object without keeping that entry, and reads it
// again. A damaged object therefore never causes a large allocation.
StatusOr<std::vector<TimedEntry>> ReadSegment(ObjectStore& store, const KeyRing& keys,
                                              std::string_view timeline, const SegmentName& name);
// Like ReadSegment, but returns no entry as soon as the segment exceeds kSmallSegmentBytes.
StatusOr<std::vector<TimedEntry>> ReadSegmentIfSmall(ObjectStore& store, const KeyRing& keys,
                                                     std::string_view timeline,
                                                     const SegmentName& name);

}  // namespace kvorum::backup
