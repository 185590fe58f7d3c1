#include "server/backup/restore/merged_log.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/strings.h"
#include "server/backup/restore/reporting.h"

namespace kvorum::server::backup {

Status MergedLog::Merge(const SegmentName& name, std::vector<TimedEntry> entries) {
  while (!window_.empty() && window_.front().entry.index < name.first) window_.pop_front();
  const auto object = std::make_shared<const std::string>(name.Path(request_.timeline));
  for (size_t i = 0; i < entries.size(); ++i) {
    TimedEntry& copy = entries[i];
    if (i == window_.size()) {
      window_.push_back({.entry = std::move(copy.entry),
                         .time = copy.time,
                         .settings = copy.settings,
                         .object = object});
      continue;
    }
    Entry& known = window_[i];
    if (known.entry != copy.entry) {
      return absl::DataLossError(StrCat("conflicting segments: ", *known.object, " and ", *object,
                                        " differ in entry ", copy.entry.index.value()));
    }
    known.time = std::min(known.time, copy.time);
  }
  return absl::OkStatus();
}

StatusOr<const MergedLog::Entry*> MergedLog::Find(Index index) {
  ReportSkippedBefore(index);
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> name, segments_.Peek());
    if (!name || name->first > index) break;
    StatusOr<std::vector<TimedEntry>> entries = segments_.Take();
    if (on_unreadable_ == OnUnreadable::kUseOtherCopies && IsUnreadableObject(entries.status())) {
      unreadable_.push_back({.last = name->last, .error = entries.status()});
      continue;
    }
    RETURN_IF_ERROR(entries.status());
    RETURN_IF_ERROR(Merge(*name, *std::move(entries)));
    ++segments_read_;
  }
  if (window_.empty() || index > window_.back().entry.index) return nullptr;
  return &window_[index - window_.front().entry.index];
}

StatusOr<const MergedLog::Entry*> MergedLog::Require(Index index) {
  ASSIGN_OR_RETURN(const Entry* const entry, Find(index));
  if (entry != nullptr) return entry;
  for (const Unreadable& segment : unreadable_) {
    if (segment.last >= index) return segment.error;
  }
  return nullptr;
}

void MergedLog::ReportSkippedBefore(Index index) {
  std::erase_if(unreadable_, [&](const Unreadable& segment) {
    if (segment.last >= index) return false;
    ReportWarning(request_, StrCat("skipped an unreadable segment that the restore does not need: ",
                                   segment.error.message()));
    return true;
  });
}

void MergedLog::ReportSkipped() {
  ReportSkippedBefore(Index(std::numeric_limits<uint64_t>::max()));
}

}  // namespace kvorum::server::backup
