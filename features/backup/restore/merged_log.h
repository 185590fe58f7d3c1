#pragma once
// MergedLog presents the overlapping segments of a timeline as one Raft log.
//
// It returns an entry only after it has compared all copies of it, and the anchor of each segment
// with the entries before it. It keeps no entry before the start of the last segment that it has
// read, so it holds about one segment's entries.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "features/backup/format/segment.h"
#include "features/backup/restore/restore.h"
#include "features/backup/restore/segment_reader.h"

namespace kvorum::backup {

class MergedLog {
 public:
  enum class OnUnreadable {
    kFail,
    kUseOtherCopies,  // Fails only if a requested entry is in no readable segment.
  };
  struct Entry {
    LogEntry entry;
    Timestamp time;                             // The earliest time of all copies.
    ApplySettings settings;                     // The settings of the first copy.
    std::shared_ptr<const std::string> object;  // The first segment that holds the entry.
  };

  // Covers the segments whose last index is at least `from`. `request` must outlive this.
  MergedLog(const RestoreRequest& request, Index from, OnUnreadable on_unreadable)
      : request_(request), on_unreadable_(on_unreadable), segments_(request, from) {}

  // Reads all segments that begin at or before `index`. Returns that entry, or null if no readable
  // segment holds it. The result is valid until the next call. Conflicting copies cause DataLoss.
  // REQUIRES: `index` is not below that of the previous call.
  StatusOr<const Entry*> Find(Index index);
  // Like Find, but returns the error of an unreadable segment that alone holds the entry.
  StatusOr<const Entry*> Require(Index index);
  // Returns DataLoss if the anchor of `base` contradicts the segments, and makes later segments
  // continue that anchor. REQUIRES: the last call of Find was for the index of `base`.
  Status JoinBase(const BaseName& base);
  // Warns of the unreadable segments that have not been reported yet.
  void ReportSkipped();

  uint64_t segments_read() const { return segments_read_; }

 private:
  struct Unreadable {
    Index last;
    Status error;
  };

  // An anchor, and the object that it comes from.
  struct Witness {
    Anchor anchor;
    std::string object;
  };

  // Makes the window start at `index`.
  void AdvanceTo(Index index);
  // Compares the anchor that `claim` gives for `index` with the known one, or else adopts it.
  // REQUIRES: `index` is in the window, or just before it.
  Status CheckAnchor(Index index, Witness claim);
  Status Merge(const SegmentName& name, std::vector<TimedEntry> entries);
  void ReportSkippedBefore(Index index);

  const RestoreRequest& request_;
  const OnUnreadable on_unreadable_;
  SegmentReader segments_;
  std::deque<Entry> window_;  // Consecutive entries, from window_start_ on.
  Index window_start_;
  std::optional<Witness> before_window_;  // The anchor of the index before the window.
  std::vector<Unreadable> unreadable_;
  uint64_t segments_read_ = 0;
};

}  // namespace kvorum::backup
