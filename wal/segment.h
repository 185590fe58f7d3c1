#pragma once
// Naming, selecting and opening WAL segments.
//
// A segment is named "<seq>-<index>.wal", with 16 hex digits each. `seq` counts segments from 0,
// and `index` is the first Raft index that the file may contain (0 for the first segment). Sorting
// by name therefore sorts by `seq`. Follows util.go and the opening code of wal.go in etcd's
// server/storage/wal.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "wal/decoder.h"

namespace kvorum::wal {

struct SegmentName {
  uint64_t seq = 0;
  Index first_index;

  std::string ToString() const;
  // Returns nullopt if `name` is not a segment name.
  static std::optional<SegmentName> Parse(std::string_view name);
  friend bool operator==(const SegmentName&, const SegmentName&) = default;
};

// An open segment.
struct Segment {
  SegmentName name;
  std::unique_ptr<File> file;
};

// Returns the segments in `dir`, oldest first. Ignores other files, with a warning unless the name
// ends in ".tmp" or is "lost+found". Returns NotFound if `dir` is missing, and NotFound "wal: file
// not found" if it has no segments.
StatusOr<std::vector<SegmentName>> ListSegments(Env& env, const std::string& dir);

// Returns the segments needed to read the entries after `start`. Returns NotFound if no segment
// starts early enough, and DataLoss if their sequence numbers have a gap.
StatusOr<std::vector<SegmentName>> SelectSegments(std::vector<SegmentName> all, Index start);

enum class SegmentAccess {
  kRead,         // Takes no locks.
  kWriteLocked,  // Fails with FailedPrecondition if a segment is already locked.
};
StatusOr<std::vector<Segment>> OpenSegments(Env& env, const std::string& dir,
                                            const std::vector<SegmentName>& names,
                                            SegmentAccess access);

// Returns decoder inputs for `segments`, which must outlive the decoder.
StatusOr<std::vector<DecoderInput>> DecoderInputs(const std::vector<Segment>& segments);

// Strips trailing slashes ("a/b/" -> "a/b"), so that a suffix can be appended.
std::string WithoutTrailingSlashes(std::string path);

}  // namespace kvorum::wal
