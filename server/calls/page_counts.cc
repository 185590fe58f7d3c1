#include "server/calls/page_counts.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "mvcc/key_value_view.h"

namespace kvorum::server {

StatusOr<mvcc::RangeResult> PageCounts::Range(RangeSource source, const mvcc::KeyRange& range,
                                              mvcc::RangeOptions options) {
  const int64_t page_rows = options.limit - 1;
  if (range.single() || options.count_only || page_rows <= 0) return source(range, options);
  const bool wants_count = !options.uncounted;
  const bool has_revision = options.revision > Revision(0);
  const int64_t known = has_revision ? Take(range, options.revision).value_or(0) : 0;
  if (known > 0) options.uncounted = true;
  ASSIGN_OR_RETURN(mvcc::RangeResult result, source(range, options));
  if (result.error != mvcc::Error::kNone) return result;
  const int64_t count = known > 0 ? known : result.count;  // 0 if nobody has counted.
  if (wants_count) result.count = count;

  if (count - page_rows >= kMinCount && std::ssize(result.rows) > page_rows) {
    const auto last = mvcc::KeyValueView::Parse(result.rows[page_rows - 1].bytes.view());
    CHECK(last.has_value()) << "invalid KeyValue record in the backend";
    Remember({.revision = has_revision ? options.revision : result.current,
              .key = std::string(last->key) + '\0',
              .end = std::string(range.end),
              .count = count - page_rows});
  }
  return result;
}

std::optional<int64_t> PageCounts::Take(const mvcc::KeyRange& range, Revision revision) {
  absl::MutexLock lock(&mutex_);
  const auto found = std::ranges::find_if(pages_, [&](const NextPage& page) {
    return page.revision == revision && page.key == range.key && page.end == range.end;
  });
  if (found == pages_.end()) return std::nullopt;
  const int64_t count = found->count;
  pages_.erase(found);
  return count;
}

void PageCounts::Remember(NextPage page) {
  if (std::max(page.key.size(), page.end.size()) > kMaxKeyBytes) return;
  absl::MutexLock lock(&mutex_);
  if (pages_.size() == kMaxPages) pages_.pop_front();
  pages_.push_back(std::move(page));
}

}  // namespace kvorum::server
