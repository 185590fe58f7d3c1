#include "server/calls/page_counts.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "mvcc/key_value_view.h"

namespace kvorum::server {

StatusOr<mvcc::RangeResult> PageCounts::Range(RangeSource source, const mvcc::KeyRange& range,
                                              mvcc::RangeOptions options) {
  const int64_t page_rows = options.limit - 1;
  const bool is_page = !range.single() && !options.count_only && !options.ranks() && page_rows > 0;
  if (!is_page) return source(range, options);
  const bool wants_count = !options.uncounted;
  const bool has_revision = options.revision > Revision(0);
  int64_t known = 0;
  if (has_revision) {
    ASSIGN_OR_RETURN(known, KnownCount(source, range, options.revision));
  }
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

StatusOr<int64_t> PageCounts::KnownCount(RangeSource source, const mvcc::KeyRange& range,
                                         Revision revision) {
  const std::optional<NextPage> page = Take(range, revision);
  if (!page) return 0;
  if (page->key == range.key) return page->count;
  // A client with several endpoints has read the pages in between from other members.
  ASSIGN_OR_RETURN(
      const mvcc::RangeResult skipped,
      source({.key = page->key, .end = range.key}, {.revision = revision, .count_only = true}));
  return skipped.error == mvcc::Error::kNone ? std::max<int64_t>(page->count - skipped.count, 0)
                                             : 0;
}

std::optional<PageCounts::NextPage> PageCounts::Take(const mvcc::KeyRange& range,
                                                     Revision revision) {
  absl::MutexLock lock(&mutex_);
  auto closest = pages_.end();
  for (auto page = pages_.begin(); page != pages_.end(); ++page) {
    if (page->revision != revision || page->end != range.end || page->key > range.key) continue;
    if (closest == pages_.end() || page->key > closest->key) closest = page;
  }
  if (closest == pages_.end()) return std::nullopt;
  NextPage taken = std::move(*closest);
  pages_.erase(closest);
  return taken;
}

void PageCounts::Remember(NextPage page) {
  if (std::max(page.key.size(), page.end.size()) > kMaxKeyBytes) return;
  absl::MutexLock lock(&mutex_);
  if (pages_.size() == kMaxPages) pages_.pop_front();
  pages_.push_back(std::move(page));
}

}  // namespace kvorum::server
