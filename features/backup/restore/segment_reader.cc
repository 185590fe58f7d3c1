#include "features/backup/restore/segment_reader.h"

#include <algorithm>
#include <utility>

namespace kvorum::backup {
namespace {

// A read holds a full segment of 4 MiB twice, and all reads may use a quarter of the limit.
constexpr int64_t kMemoryLimitPerRead = 32 << 20;

size_t MaxReadsOf(const RestoreRequest& request) {
  const size_t wanted = std::max<size_t>(request.parallel_reads, 1);
  if (request.memory_limit_bytes == 0) return wanted;
  return std::clamp<size_t>(request.memory_limit_bytes / kMemoryLimitPerRead, 1, wanted);
}

}  // namespace

SegmentReader::SegmentReader(const RestoreRequest& request, Index from)
    : request_(request),
      max_reads_(MaxReadsOf(request)),
      cursor_(SegmentCursor::New(*request.store, request.timeline, from)) {
  if (max_reads_ > 1) pool_.Start(max_reads_);
}

StatusOr<std::optional<SegmentName>> SegmentReader::Peek() {
  while (!listed_all_ && reads_.size() < max_reads_) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> name, cursor_->Next());
    if (!name) {
      listed_all_ = true;
      break;
    }
    Read& read = *reads_.emplace_back(std::make_unique<Read>());
    read.name = *name;
    read.queued = max_reads_ > 1 && pool_.Run([this, &read] {
      read.entries =
          ReadSegmentIfSmall(*request_.store, *request_.keys, request_.timeline, read.name);
      read.done.Notify();
    });
  }
  if (reads_.empty()) return std::nullopt;
  return reads_.front()->name;
}

StatusOr<std::vector<TimedEntry>> SegmentReader::Take() {
  const std::unique_ptr<Read> read = std::move(reads_.front());
  reads_.pop_front();
  if (read->queued) {
    read->done.Wait();
    if (!read->entries.ok() || !read->entries->empty()) return std::move(read->entries);
  }
  return ReadSegment(*request_.store, *request_.keys, request_.timeline, read->name);
}

}  // namespace kvorum::backup
