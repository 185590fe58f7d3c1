#pragma once
// PageCounts passes the count of a paginated list from each page to the next.
//
// A response counts all keys up to the end of its range. Later pages are read at a past revision,
// for which the store must visit each of these keys, so a list would take quadratic time. The count
// of a range at a given revision never changes, and the next page's follows from this page's.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/status.h"
#include "mvcc/mvcc.h"
#include "server/apply/range.h"

namespace kvorum::server {

// Thread-safe.
class PageCounts {
 public:
  // The limits on the remembered pages and on their keys. Another page is counted by the store.
  static constexpr size_t kMaxPages = 256;
  static constexpr size_t kMaxKeyBytes = 4096;
  // Fewer keys are cheap to count.
  static constexpr int64_t kMinCount = 1000;

  // Returns the same as source(range, options). As in StoreOptionsOf, the limit includes one row
  // beyond the page.
  StatusOr<mvcc::RangeResult> Range(RangeSource source, const mvcc::KeyRange& range,
                                    mvcc::RangeOptions options);

 private:
  struct NextPage {
    Revision revision;
    std::string key;
    std::string end;
    int64_t count = 0;
  };

  // Returns the number of keys in `range` if it follows from an earlier page, and otherwise 0.
  StatusOr<int64_t> KnownCount(RangeSource source, const mvcc::KeyRange& range, Revision revision);
  // Removes and returns the closest page of the same list that starts at or before `range`.
  std::optional<NextPage> Take(const mvcc::KeyRange& range, Revision revision);
  void Remember(NextPage page);

  absl::Mutex mutex_;
  std::deque<NextPage> pages_ ABSL_GUARDED_BY(mutex_);  // The oldest is first.
};

}  // namespace kvorum::server
