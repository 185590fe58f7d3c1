#include "server/backup/upload/apply_history.h"

#include <algorithm>
#include <iterator>

namespace kvorum::server::backup {

ApplyHistory::ApplyHistory(const Clock& clock, Index applied, Term term)
    : clock_(clock),
      applied_(applied),
      last_write_(applied),
      run_first_(applied + 1),
      run_term_(term) {}

void ApplyHistory::OnTermChanged(Index first, Term term) {
  absl::MutexLock lock(&mutex_);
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
  run_first_ = index + 1;
  run_term_ = term;
}

void ApplyHistory::OnApplied(Index index, Revision revision) {
  const TimePoint now = clock_.Now();
  const Timestamp time = TimestampNow(clock_);
  absl::MutexLock lock(&mutex_);
  applied_ = index;
  if (index + 1 == term_starts_end_) index = term_starts_first_ - 1;
  if (index <= last_write_) return;
  last_write_ = index;
  if (!marks_.empty() && !last_mark_used_ && now - marks_.back().begun < precision_) {
    marks_.back() = {index, revision, time, marks_.back().begun};
    return;
  }
  if (marks_.size() == kMaxMarks) HalvePrecision();
  marks_.push_back({index, revision, time, now});
  last_mark_used_ = false;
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
  if (marks_.size() < kMaxMarks / 4) precision_ = kPrecision;
}

}  // namespace kvorum::server::backup
