#include "features/backup/upload/doubt_recorder.h"

#include <algorithm>

#include "features/backup/format/envelope.h"

namespace kvorum::backup {
namespace {

using DoubtKind = TimeDoubtName::Kind;

constexpr size_t kRecentDoubts = 16;

bool CoversDoubt(const TimeDoubtName& known, const TimeDoubtName& doubt) {
  // The size of a step is measured anew each time, so it varies a little.
  const auto slack = doubt.kind == DoubtKind::kLate ? kTimeTolerance.zero() : kTimeTolerance;
  return known.kind == doubt.kind && known.first <= doubt.first &&
         known.earliest <= doubt.earliest + slack && known.latest + slack >= doubt.latest;
}

// Makes `doubt` include `more`, which concerns a later entry.
void WidenDoubt(const TimeDoubtName& more, std::optional<TimeDoubtName>* doubt) {
  if (!*doubt) *doubt = more;
  (*doubt)->earliest = std::min((*doubt)->earliest, more.earliest);
  (*doubt)->latest = std::max((*doubt)->latest, more.latest);
}

}  // namespace

Status DoubtRecorder::RecordSteps(const std::string& timeline) {
  while (const std::optional<TimeDoubtName> step = history_.OldestClockStep()) {
    RETURN_IF_ERROR(Record(timeline, *step));
    history_.DropOldestClockStep();
  }
  return absl::OkStatus();
}

Status DoubtRecorder::RecordFor(const std::string& timeline, std::span<const TimedEntry> entries,
                                const std::optional<SegmentName>& previous) {
  Timestamp recorded = previous ? previous->time : Timestamp();
  if (previous && previous->upload.member != member_.id) {
    // Two clocks have timed the same entry, so this shows a skew even in an idle cluster.
    const auto ahead = history_.NotBefore(previous->last) - previous->time;
    const Timestamp next = entries.front().time;
    if (ahead > kTimeTolerance) {
      RETURN_IF_ERROR(Record(
          timeline, {.kind = DoubtKind::kStepForward, .earliest = next - ahead, .latest = next}));
    }
  }
  std::optional<TimeDoubtName> back;
  std::optional<TimeDoubtName> late;
  Index first = entries.front().entry.index;  // The entry after the last precise one.
  for (const TimedEntry& timed : entries) {
    if (timed.time + kTimeTolerance < recorded) {
      WidenDoubt({.kind = DoubtKind::kStepBack, .earliest = timed.time, .latest = recorded}, &back);
    }
    recorded = std::max(recorded, timed.time);
    if (timed.entry.data.empty()) continue;
    const Timestamp earliest = history_.NotBefore(timed.entry.index);
    if (earliest + kTimeTolerance >= timed.time) {
      first = timed.entry.index + 1;
      continue;
    }
    WidenDoubt({.kind = DoubtKind::kLate, .earliest = earliest, .latest = recorded, .first = first},
               &late);
  }
  if (back) RETURN_IF_ERROR(Record(timeline, *back));
  return late ? Record(timeline, *late) : absl::OkStatus();
}

Status DoubtRecorder::Record(const std::string& timeline, TimeDoubtName doubt) {
  for (const auto& [other, known] : recent_) {
    if (other == timeline && CoversDoubt(known, doubt)) return absl::OkStatus();
  }
  doubt.upload = {member_.id, random_.Next()};
  const Target& target = *member_.target;
  RETURN_IF_ERROR(WriteObject(*target.store, target.keys.Get(), doubt.Path(timeline), "").status());
  recent_.emplace_back(timeline, doubt);
  if (recent_.size() > kRecentDoubts) recent_.pop_front();
  return absl::OkStatus();
}

}  // namespace kvorum::backup
