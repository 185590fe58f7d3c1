#pragma once
// SegmentReader reads the segments of a timeline in the order of their first index. With
// RestoreRequest::parallel_reads, it reads at most that many segments ahead on other threads. A
// segment above kSmallSegmentBytes is read only when it is needed, so large entries never pile up.

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "base/threads/notification.h"
#include "base/threads/worker_pool.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/segment.h"
#include "features/backup/restore/restore.h"

namespace kvorum::backup {

class SegmentReader {
 public:
  // Covers the segments whose last index is at least `from`. `request` must outlive this.
  SegmentReader(const RestoreRequest& request, Index from);

  // Returns the name of the next segment, or nullopt at the end.
  StatusOr<std::optional<SegmentName>> Peek();
  // Returns the entries of that segment and advances, also after an error. REQUIRES: Peek has
  // returned a name.
  StatusOr<std::vector<TimedEntry>> Take();

 private:
  struct Read {
    SegmentName name;
    bool queued = false;  // If true, the pool sets `entries` and then notifies `done`.
    Notification done;
    StatusOr<std::vector<TimedEntry>> entries;
  };

  const RestoreRequest& request_;
  const size_t max_reads_;
  const std::unique_ptr<SegmentCursor> cursor_;
  bool listed_all_ = false;
  std::deque<std::unique_ptr<Read>> reads_;
  WorkerPool pool_;  // Declared last, because its work refers to `reads_`.
};

}  // namespace kvorum::backup
