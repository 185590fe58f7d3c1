#pragma once
// Examines the bytes after the last readable record of the last segment, and tells a torn write
// from corruption.
//
// A power cut leaves any subset of the unsynced sectors on disk, so valid records can follow a gap
// in a healthy WAL. Such a gap is corruption only if there is proof that it had been synced. This
// file finds the proofs that the segment itself holds (wal/format.md, "Torn writes and
// corruption"). Nothing here writes. The segment must not have a concurrent writer.

#include <cstdint>
#include <optional>

#include "base/status.h"
#include "base/types.h"
#include "wal/decoder.h"

namespace kvorum::wal {

struct SegmentTail {
  uint64_t valid_bytes = 0;  // The end of the last readable record.
  uint64_t data_bytes = 0;   // The end of the last nonzero byte; at least valid_bytes.
  // The key of the segment's sync marks. Absent if etcd or an older release created the segment.
  std::optional<uint64_t> sync_key;

  bool has_remains() const { return data_bytes > valid_bytes; }
};

// Reads `segment` from `valid_bytes` to its end. Returns DataLoss if a sync mark follows, or if no
// power cut can explain `valid_bytes`.
StatusOr<SegmentTail> ReadSegmentTail(const DecoderInput& segment, uint64_t valid_bytes);

// Returns the offset of the last sync mark among the readable records.
// REQUIRES: the segment has a key.
StatusOr<uint64_t> FindLastSyncMark(const DecoderInput& segment, const SegmentTail& tail);

// Returns true if the last readable records come from a writer without sync marks: etcd, an older
// release, or --unsafe-no-fsync. Such a writer may have continued a segment that has a key.
// REQUIRES: `self` is the only voter.
StatusOr<bool> EndsWithoutSyncMarks(const DecoderInput& segment, const SegmentTail& tail,
                                    MemberId self);

// Returns true if a frame after the gap has the form of a hard state. A short write leaves none.
StatusOr<bool> HasLaterHardState(const DecoderInput& segment, const SegmentTail& tail);

// For records without sync marks. Returns DataLoss if records after the gap show that `self`
// committed an entry above `last_index`, the last readable entry.
// REQUIRES: `self` is the only voter at the gap. Such a member commits only entries that it has
// synced, whereas a follower can write entries and their commit index in one unsynced batch.
Status CheckNoLaterCommit(const DecoderInput& segment, const SegmentTail& tail, MemberId self,
                          Index last_index);

}  // namespace kvorum::wal
