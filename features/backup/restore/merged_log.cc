#include "features/backup/restore/merged_log.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/strings.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::backup {

void MergedLog::AdvanceTo(Index index) {
  std::optional<Entry> last_request;
  for (; !window_.empty() && window_start_ < index; ++window_start_, window_.pop_front()) {
    if (RequestIdOf(window_.front().entry) != 0) last_request = std::move(window_.front());
  }
  if (window_start_ != index) {
    before_window_.reset();  // Entries are missing in between.
  } else if (last_request) {
    before_window_ = {Anchor::Of(last_request->entry), *last_request->object};
  }
  window_start_ = index;
}

Status MergedLog::CheckAnchor(Index index, Witness claim) {
  std::optional<Witness> known = before_window_;
  for (size_t count = index + 1 - window_start_; count > 0; --count) {
    const Entry& earlier = window_[count - 1];
    if (RequestIdOf(earlier.entry) == 0) continue;
    known = {Anchor::Of(earlier.entry), *earlier.object};
    break;
  }
  if (!known) {
    before_window_ = std::move(claim);
  } else if (known->anchor != claim.anchor) {
    return absl::DataLossError(StrCat("conflicting objects: ", known->object, " and ", claim.object,
                                      " belong to different histories, which diverged at or ",
                                      "before entry ", index.value()));
  }
  return absl::OkStatus();
}

Status MergedLog::JoinBase(const BaseName& base) {
  const StatusOr<std::optional<Anchor>> anchor =
      ReadBaseAnchor(*request_.store, *request_.keys, request_.timeline, base);
  if (on_unreadable_ == OnUnreadable::kUseOtherCopies && IsUnreadableObject(anchor.status())) {
    ReportWarning(request_, StrCat("cannot prove that the segments continue the base snapshot: ",
                                   anchor.status().message()));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(anchor.status());
  if (!*anchor) return absl::OkStatus();
  if (base.index >= window_start_ + window_.size()) AdvanceTo(base.index + 1);
  return CheckAnchor(base.index, {**anchor, base.Path(request_.timeline)});
}

Status MergedLog::Merge(const SegmentName& name, std::vector<TimedEntry> entries) {
  AdvanceTo(name.first);
  const auto object = std::make_shared<const std::string>(name.Path(request_.timeline));
  if (const std::optional<Anchor>& previous = entries.front().previous) {
    RETURN_IF_ERROR(CheckAnchor(name.first - 1, {*previous, *object}));
  }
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

}  // namespace kvorum::backup
