#include "features/backup/upload/apply_history.h"

#include <algorithm>
#include <iterator>

namespace kvorum::backup {
namespace {

constexpr auto kBoundSpacing = kTimeTolerance / 4;
// A member that loses its leader notices that only after its election timeout.
constexpr std::chrono::seconds kUnnoticedIsolation(3);
constexpr size_t kMaxClockSteps = 64;

// Returns the distance between the items to keep of `count`.
size_t BacklogStride(size_t count) { return count / ApplyHistory::kMaxBacklogItems + 1; }

}  // namespace

ApplyHistory::ApplyHistory(const Clock& clock, Index applied, Term term)
    : clock_(clock),
      applied_(applied),
      last_write_(applied),
      run_first_(applied + 1),
      run_term_(term),
      wall_offset_(clock.WallNow().time_since_epoch() - clock.Now().time_since_epoch()) {}

void ApplyHistory::Resume(const Backlog& backlog) {
  absl::MutexLock lock(&mutex_);
  if (!std::ranges::is_sorted(backlog.marks, {}, &Mark::index) ||
      !std::ranges::is_sorted(backlog.bounds, {}, &Bound::first) ||
      backlog.marks.size() > kMaxBacklogItems) {
    return;
  }
  marks_.assign(backlog.marks.begin(), backlog.marks.end());
  bounds_.assign(backlog.bounds.begin(), backlog.bounds.end());
  last_mark_used_ = true;
}

void ApplyHistory::OnTermChanged(Index first, Term term, bool leads) {
  absl::MutexLock lock(&mutex_);
  leads_run_ = leads;
  if (first > run_first_) ended_runs_.push_back({run_first_, first - 1, run_term_});
  if (ended_runs_.size() > kMaxRuns) ended_runs_.pop_front();
  run_first_ = first;
  run_term_ = term;
  if (first != term_starts_end_) term_starts_first_ = first;
  term_starts_end_ = first + 1;
}

void ApplyHistory::OnSnapshot(Index index, Term term) {
  absl::MutexLock lock(&mutex_);
  if (applied_ >= run_first_) ended_runs_.push_back({run_first_, applied_, run_term_});
  if (ended_runs_.size() > kMaxRuns) ended_runs_.pop_front();
  leads_run_ = false;
  current_until_ = TimePoint::min();
  run_first_ = index + 1;
  run_term_ = term;
}

void ApplyHistory::OnApplied(Index index, Revision revision) {
  absl::MutexLock lock(&mutex_);
  const TimePoint now = clock_.Now();
  const Timestamp time = ReadClock(now);
  applied_ = index;
  if (index + 1 == term_starts_end_) index = term_starts_first_ - 1;
  if (index <= last_write_) return;
  if (now < current_until_) {
    AddBound({last_write_ + 1, time});
  } else if (leads_run_) {
    AddBound({std::max(last_write_ + 1, run_first_), time});
  }
  last_write_ = index;
  if (!marks_.empty() && index <= marks_.back().index) return;  // An earlier process applied it.
  if (!marks_.empty() && !last_mark_used_ && now - marks_.back().begun < precision_) {
    marks_.back() = {index, revision, time, marks_.back().begun};
    return;
  }
  if (marks_.size() == kMaxMarks) HalvePrecision();
  marks_.push_back({index, revision, time, now});
  last_mark_used_ = false;
}

void ApplyHistory::OnCurrent() {
  absl::MutexLock lock(&mutex_);
  const TimePoint now = clock_.Now();
  current_until_ = now + kCurrentFor;
  const Bound bound{applied_ + 1, ReadClock(now) - kUnnoticedIsolation};
  if (bounds_.empty() || bound.time > bounds_.back().time) AddBound(bound);
}

void ApplyHistory::AddBound(const Bound& bound) {
  if (!bounds_.empty()) {
    Bound& last = bounds_.back();
    if (std::chrono::abs(bound.time - last.time) < kBoundSpacing) return;
    // The last bound may start after the empty entries that precede this write.
    if (bound.first <= last.first) {
      if (last.first <= applied_ || bound.first == last.first) last.time = bound.time;
      return;
    }
  }
  if (bounds_.size() >= kMaxMarks) {
    for (size_t i = 0; i < kMaxMarks / 2; ++i) bounds_[i] = bounds_[2 * i];
    bounds_.resize(kMaxMarks / 2);
  }
  bounds_.push_back(bound);
}

Timestamp ApplyHistory::ReadClock(TimePoint now) {
  using Kind = TimeDoubtName::Kind;
  const WallTime wall = clock_.WallNow();
  const auto time = std::chrono::ceil<std::chrono::milliseconds>(wall);
  const Duration offset = wall.time_since_epoch() - now.time_since_epoch();
  const auto step = std::chrono::round<std::chrono::milliseconds>(offset - wall_offset_);
  if (std::chrono::abs(step) > kTimeTolerance) {
    // A pause of this thread between its two readings looks like a step.
    if (clock_.Now() - now > kBoundSpacing) return time;
    TimeDoubtName doubt{.kind = step.count() < 0 ? Kind::kStepBack : Kind::kStepForward,
                        .earliest = std::min(time, time - step),
                        .latest = std::max(time, time - step)};
    if (clock_steps_.size() == kMaxClockSteps) {
      doubt = {.kind = Kind::kStepBack,
               .earliest = std::min(doubt.earliest, clock_steps_.back().earliest),
               .latest = std::max(doubt.latest, clock_steps_.back().latest)};
      clock_steps_.pop_back();
    }
    clock_steps_.push_back(doubt);
  }
  wall_offset_ = offset;
  return time;
}

void ApplyHistory::WatchClock() {
  absl::MutexLock lock(&mutex_);
  ReadClock(clock_.Now());
}

std::optional<TimeDoubtName> ApplyHistory::OldestClockStep() const {
  absl::MutexLock lock(&mutex_);
  return clock_steps_.empty() ? std::nullopt : std::optional(clock_steps_.front());
}

void ApplyHistory::DropOldestClockStep() {
  absl::MutexLock lock(&mutex_);
  clock_steps_.pop_front();
}

void ApplyHistory::HalvePrecision() {
  for (size_t i = 0; i < kMaxMarks / 2; ++i) {
    const TimePoint begun = marks_[2 * i].begun;
    marks_[i] = marks_[2 * i + 1];
    marks_[i].begun = begun;
  }
  marks_.resize(kMaxMarks / 2);
  precision_ *= 2;
}

Index ApplyHistory::applied() const {
  absl::MutexLock lock(&mutex_);
  return applied_;
}

Index ApplyHistory::last_write() const {
  absl::MutexLock lock(&mutex_);
  last_mark_used_ = true;
  return last_write_;
}

std::optional<TermRun> ApplyHistory::RunFrom(Index index) const {
  absl::MutexLock lock(&mutex_);
  const auto ended = std::ranges::lower_bound(ended_runs_, index, {}, &TermRun::last);
  if (ended != ended_runs_.end()) return *ended;
  if (applied_ < std::max(index, run_first_)) return std::nullopt;
  return TermRun{run_first_, applied_, run_term_};
}

void ApplyHistory::SetTimes(std::span<TimedEntry> entries) const {
  if (entries.empty()) return;
  const Timestamp now = TimestampNow(clock_);
  absl::MutexLock lock(&mutex_);
  auto mark = std::ranges::lower_bound(marks_, entries.front().entry.index, {}, &Mark::index);
  for (TimedEntry& timed : entries) {
    while (mark != marks_.end() && mark->index < timed.entry.index) ++mark;
    timed.time = mark == marks_.end() ? now : mark->time;
  }
}

Timestamp ApplyHistory::NotBefore(Index index) const {
  absl::MutexLock lock(&mutex_);
  const auto after = std::ranges::upper_bound(bounds_, index, {}, &Bound::first);
  return after == bounds_.begin() ? Timestamp() : std::prev(after)->time;
}

Timestamp ApplyHistory::LatestTime() const {
  absl::MutexLock lock(&mutex_);
  Timestamp latest;
  for (const Mark& mark : marks_) latest = std::max(latest, mark.time);
  return latest;
}

ApplyHistory::Backlog ApplyHistory::BacklogAfter(Index index) const {
  absl::MutexLock lock(&mutex_);
  Backlog backlog;
  size_t at = std::ranges::upper_bound(marks_, index, {}, &Mark::index) - marks_.begin();
  for (const size_t stride = BacklogStride(marks_.size() - at); at < marks_.size(); at += stride) {
    backlog.marks.push_back(marks_[std::min(at + stride, marks_.size()) - 1]);
    backlog.marks.back().begun = marks_[at].begun;
  }
  at = std::ranges::upper_bound(bounds_, index + 1, {}, &Bound::first) - bounds_.begin();
  if (at > 0) --at;
  for (const size_t stride = BacklogStride(bounds_.size() - at); at < bounds_.size();
       at += stride) {
    backlog.bounds.push_back(bounds_[at]);
  }
  return backlog;
}

Revision ApplyHistory::RevisionAt(Index index) const {
  absl::MutexLock lock(&mutex_);
  const auto after = std::ranges::upper_bound(marks_, index, {}, &Mark::index);
  return after == marks_.begin() ? Revision(0) : std::prev(after)->revision;
}

std::optional<TimePoint> ApplyHistory::FirstWriteAfter(Index index) const {
  absl::MutexLock lock(&mutex_);
  const auto after = std::ranges::upper_bound(marks_, index, {}, &Mark::index);
  return after == marks_.end() ? std::nullopt : std::optional(after->begun);
}

void ApplyHistory::Forget(Index index) {
  absl::MutexLock lock(&mutex_);
  while (marks_.size() > 1 && marks_[1].index <= index) marks_.pop_front();
  while (bounds_.size() > 1 && bounds_[1].first <= index) bounds_.pop_front();
  if (marks_.size() < kMaxMarks / 4) precision_ = kPrecision;
}

}  // namespace kvorum::backup
