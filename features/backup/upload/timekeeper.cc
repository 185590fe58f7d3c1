#include "features/backup/upload/timekeeper.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log/log.h"
#include "base/serialize.h"
#include "features/backup/upload/files.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

constexpr uint32_t kClockRecordFormat = 1;
constexpr Duration kTimekeeperTick = std::chrono::seconds(1);
// A long backlog is saved after this fraction of its age, but at least once per check interval.
constexpr int kSavesPerBacklogAge = 30;
constexpr int kSavesPerTolerance = 4;

int64_t MillisOf(Timestamp time) { return time.time_since_epoch().count(); }
int64_t MillisOf(Duration time) { return time / std::chrono::milliseconds(1); }

Timestamp TimestampFromMillis(int64_t millis) {
  return ClampTimestamp(Timestamp(std::chrono::milliseconds(millis)));
}
Duration AgeFromMillis(int64_t millis) {
  return std::chrono::milliseconds(std::clamp<int64_t>(millis, 0, MillisOf(kLongestWait)));
}

std::optional<backuppb::ClockRecord> ParseClockRecord(const std::string& bytes) {
  backuppb::ClockRecord record;
  if (!ParseMessage(bytes, &record) || record.format() != kClockRecordFormat) return std::nullopt;
  return record;
}

}  // namespace

Timekeeper::Timekeeper(const LocalMember& member, ApplyHistory& history, Progress& progress)
    : member_(member),
      schedule_(member.target->schedule),
      history_(history),
      progress_(progress),
      file_(*member.env, member.paths.member, kClockFile) {
  Load();
}

void Timekeeper::Load() {
  const std::optional<backuppb::ClockRecord> loaded = file_.TryRead(ParseClockRecord);
  if (!loaded) return;
  const backuppb::ClockRecord& record = *loaded;
  const Timestamp saved = TimestampFromMillis(record.time());
  std::vector<WitnessedTime::Skip> skips;
  for (const auto& skip : record.skips()) {
    skips.push_back({TimestampFromMillis(skip.from()), TimestampFromMillis(skip.to())});
  }
  {
    absl::MutexLock lock(&mutex_);
    witnessed_ = WitnessedTime(saved, std::move(skips));
  }
  if (member_.forked) return;  // Its indexes may now mean other entries.

  const Duration downtime = AgeFromMillis((TimestampNow(*member_.clock) - saved).count());
  const TimePoint saved_at = member_.clock->Now() - downtime;
  ApplyHistory::Backlog backlog;
  for (const auto& mark : record.marks()) {
    backlog.marks.push_back({Index(mark.index()), Revision(mark.revision()),
                             TimestampFromMillis(mark.time()),
                             saved_at - AgeFromMillis(mark.age())});
  }
  for (const auto& bound : record.bounds()) {
    backlog.bounds.push_back({Index(bound.first()), TimestampFromMillis(bound.time())});
  }
  history_.Resume(backlog);
  saved_backlog_ = record.age() > 0;
  if (saved_backlog_) progress_.SetUnprotectedSince(saved_at - AgeFromMillis(record.age()));
}

TimePoint Timekeeper::Step(TimePoint now) {
  const bool first = !observed_at_;
  const bool skipped = ObserveClock();
  const Duration period = WitnessedTime::ToleranceFor(schedule_.retention) / kSavesPerTolerance;
  const BackupStatus status = progress_.status();
  const bool stuck = IsStuck(status);
  const bool grown =
      stuck && history_.last_write() != saved_write_ &&
      now - saved_at_ >= std::min(status.age / kSavesPerBacklogAge, schedule_.check_interval);
  if (first || skipped || grown || stuck != saved_backlog_ || now - saved_at_ >= period) {
    Save(/*with_backlog=*/stuck);
  }
  ConfirmCurrent(now);
  return now + kTimekeeperTick;
}

void Timekeeper::Finish() {
  ObserveClock();
  Save(/*with_backlog=*/true);
}

Timestamp Timekeeper::RetentionCutoff(std::span<const BaseName> bases) const {
  absl::MutexLock lock(&mutex_);
  return witnessed_.Cutoff(schedule_.retention, bases);
}

bool Timekeeper::ObserveClock() {
  history_.WatchClock();
  const TimePoint now = member_.clock->Now();
  const Duration elapsed = now - std::exchange(observed_at_, now).value_or(now);
  absl::MutexLock lock(&mutex_);
  const Duration skip = witnessed_.Observe(ClampTimestamp(TimestampNow(*member_.clock)), elapsed,
                                           WitnessedTime::ToleranceFor(schedule_.retention));
  if (skip > Duration::zero() && elapsed > Duration::zero()) {
    LOG_WARN("the system clock jumped forward; the backup's retention does not count that time",
             {"jump-seconds", skip / std::chrono::seconds(1)});
  }
  return skip > Duration::zero();
}

bool Timekeeper::IsStuck(const BackupStatus& status) const {
  if (saved_backlog_ && status.timeline.empty()) return status.age > Duration::zero();
  const bool monitors = !status.uploading && status.error.empty();
  return status.age > (monitors ? schedule_.check_interval : schedule_.segment_interval) * 3 / 2;
}

void Timekeeper::Save(bool with_backlog) {
  backuppb::ClockRecord record;
  record.set_format(kClockRecordFormat);
  {
    absl::MutexLock lock(&mutex_);
    record.set_time(MillisOf(witnessed_.last()));
    for (const WitnessedTime::Skip& skip : witnessed_.skips()) {
      auto* const saved = record.add_skips();
      saved->set_from(MillisOf(skip.from));
      saved->set_to(MillisOf(skip.to));
    }
  }
  const Index write = history_.last_write();
  const ApplyHistory::Backlog backlog =
      history_.BacklogAfter(with_backlog ? progress_.timeline().end() : write);
  if (with_backlog) record.set_age(MillisOf(progress_.status().age));
  const TimePoint now = member_.clock->Now();
  for (const ApplyHistory::Mark& mark : backlog.marks) {
    auto* const saved = record.add_marks();
    saved->set_index(mark.index.value());
    saved->set_revision(mark.revision.value());
    saved->set_time(MillisOf(mark.time));
    saved->set_age(MillisOf(now - mark.begun));
  }
  for (const ApplyHistory::Bound& bound : backlog.bounds) {
    auto* const saved = record.add_bounds();
    saved->set_first(bound.first.value());
    saved->set_time(MillisOf(bound.time));
  }
  // The marks and bounds refer to applied entries, which a crash must not lose before this file.
  if (!member_.wal->Wait(history_.applied())) return;
  if (!file_.TryWrite(SerializeBounded(record))) return;
  saved_at_ = now;
  saved_write_ = write;
  saved_backlog_ = record.age() > 0;
}

void Timekeeper::ConfirmCurrent(TimePoint now) {
  const MemberId leader = member_.leader();
  const MemberId confirmed = std::exchange(confirmed_leader_, MemberId(0));
  if (leader == MemberId(0) || !member_.ready()) return;
  const bool paused = now - current_at_ > ApplyHistory::kCurrentFor;
  // A follower can fall behind without losing its leader.
  const bool may_lag = leader != member_.id && now - confirmed_at_ >= schedule_.check_interval &&
                       history_.last_write() != confirmed_write_;
  if (leader != confirmed || paused || may_lag) {
    confirmed_at_ = member_.clock->Now();
    if (member_.catch_up() != server::Error::kOk) return;
    if (member_.clock->Now() - confirmed_at_ > kTimeTolerance) return;
    confirmed_write_ = history_.last_write();
  }
  confirmed_leader_ = leader;
  current_at_ = member_.clock->Now();
  history_.OnCurrent();
}

}  // namespace kvorum::backup
