#include "features/backup/restore/time_doubts.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::backup {
namespace {

using TimeDoubtKind = TimeDoubtName::Kind;

// The entries whose recorded times are after `from`, up to `to`, may be on either side of the
// requested time.
struct DoubtfulTimes {
  Timestamp from;
  Timestamp to;
  bool stepped = false;
};

// Returns true if one step undoes the other, so that the clock was wrong between them.
bool StepsCancel(const TimeDoubtName& a, const TimeDoubtName& b) {
  return a.kind != b.kind && b.kind != TimeDoubtKind::kLate &&
         std::chrono::abs((a.latest - a.earliest) - (b.latest - b.earliest)) <= kTimeTolerance &&
         std::chrono::abs(a.latest - b.latest) <= std::chrono::hours(24);
}

std::optional<DoubtfulTimes> DoubtAt(Timestamp at, const TimeDoubtName& doubt,
                                     const std::vector<TimeDoubtName>& all, const Restored& end) {
  if (doubt.kind == TimeDoubtKind::kLate) {
    if (at < doubt.earliest || at >= doubt.latest || end.index + 1 < doubt.first) {
      return std::nullopt;
    }
    return DoubtfulTimes{.from = at, .to = doubt.latest};
  }
  // Either the clock before the step or the one after it was wrong by this much.
  const auto step = doubt.latest - doubt.earliest;
  Timestamp from = doubt.earliest;
  // The next entry was dated by a clock that may have been ahead.
  if (doubt.kind == TimeDoubtKind::kStepBack && end.next_time > from &&
      end.next_time <= doubt.latest) {
    from = std::min(from, at);
  }
  for (const TimeDoubtName& other : all) {
    if (StepsCancel(doubt, other)) from = std::min(from, other.earliest);
  }
  if (at < from || at >= doubt.end()) return std::nullopt;
  return DoubtfulTimes{.from = at - step, .to = std::max(at + step, doubt.latest), .stepped = true};
}

// The revisions after `certain`, up to `last`, have doubtful times.
struct DoubtfulRevisions {
  Revision certain;
  Revision last;
};

// Reads only names, so the range can be too wide by a segment at each end.
StatusOr<DoubtfulRevisions> RevisionsOf(const RestoreRequest& request, const DoubtfulTimes& times,
                                        const Restored& end) {
  DoubtfulRevisions range{.certain = times.stepped ? Revision(1) : end.revision,
                          .last = times.stepped ? end.revision : Revision(0)};
  const Index from = times.stepped ? Index(0) : end.index + 1;
  for (const auto cursor = SegmentCursor::New(*request.store, request.timeline, from);;) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> segment, cursor->Next());
    if (!segment) return range;
    if (segment->time <= times.from && segment->last <= end.index) {
      range.certain = std::max(range.certain, segment->revision);
    }
    range.last = std::max(range.last, segment->revision);
    if (segment->time > times.to) return range;
  }
}

}  // namespace

Status CheckTimeIsCertain(const RestoreRequest& request, const Restored& end) {
  const Timestamp at = *request.point.time;
  ASSIGN_OR_RETURN(const auto doubts, ListTimeDoubts(*request.store, request.timeline));
  std::optional<DoubtfulTimes> times;
  for (const TimeDoubtName& doubt : doubts) {
    const std::optional<DoubtfulTimes> more = DoubtAt(at, doubt, doubts, end);
    if (!more) continue;
    if (!times) times = more;
    times = {std::min(times->from, more->from), std::max(times->to, more->to),
             times->stepped || more->stepped};
  }
  if (!times) return absl::OkStatus();
  ASSIGN_OR_RETURN(const DoubtfulRevisions range, RevisionsOf(request, *times, end));
  if (range.last == range.certain) return absl::OkStatus();
  const int64_t first = range.certain.value() + 1;
  return absl::FailedPreconditionError(
      StrCat("the state at ", TimestampText(at), " is uncertain, because ",
             times->stepped ? "a clock stepped, or the members' clocks differed"
                            : "the uploading member did not see when some writes were committed",
             ": ",
             range.last > range.certain ? StrCat("revisions ", first, " to ", range.last.value())
                                        : StrCat("revision ", first, " and later ones"),
             " may be before or after that time; the recorded times lead to revision ",
             end.revision.value(), "; choose one with --to-revision"));
}

}  // namespace kvorum::backup
