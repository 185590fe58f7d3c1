#include "server/backup/restore/segment_reader.h"

#include <algorithm>
#include <utility>

namespace kvorum::server::backup {

SegmentReader::SegmentReader(const RestoreRequest& request, Index from)
    : request_(request), cursor_(SegmentCursor::New(*request.store, request.timeline, from)) {
  if (request.parallel_reads > 1) pool_.Start(request.parallel_reads);
}

void SegmentReader::Fetch(Read& read) const {
  read.entries = ReadSegment(*request_.store, *request_.keys, request_.timeline, read.name);
}

StatusOr<std::optional<SegmentName>> SegmentReader::Peek() {
  while (!listed_all_ && reads_.size() < std::max<size_t>(request_.parallel_reads, 1)) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> name, cursor_->Next());
    if (!name) {
      listed_all_ = true;
      break;
    }
    Read& read = *reads_.emplace_back(std::make_unique<Read>());
    read.name = *name;
    read.queued = request_.parallel_reads > 1 && pool_.Run([this, &read] {
      Fetch(read);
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
  } else {
    Fetch(*read);
  }
  return std::move(read->entries);
}

}  // namespace kvorum::server::backup
