#pragma once
// MergedLog presents the overlapping segments of a timeline as one Raft log.
//
// It returns an entry only after it has compared all copies of it. It keeps no entry before the
// start of the last segment that it has read, so it holds about one segment's entries.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/backup/format/segment.h"
#include "server/backup/restore/restore.h"
#include "server/backup/restore/segment_reader.h"

namespace kvorum::server::backup {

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
  // Warns of the unreadable segments that have not been reported yet.
  void ReportSkipped();

  uint64_t segments_read() const { return segments_read_; }

 private:
  struct Unreadable {
    Index last;
    Status error;
  };

  Status Merge(const SegmentName& name, std::vector<TimedEntry> entries);
  void ReportSkippedBefore(Index index);

  const RestoreRequest& request_;
  const OnUnreadable on_unreadable_;
  SegmentReader segments_;
  std::deque<Entry> window_;  // Consecutive entries.
  std::vector<Unreadable> unreadable_;
  uint64_t segments_read_ = 0;
};

}  // namespace kvorum::server::backup
