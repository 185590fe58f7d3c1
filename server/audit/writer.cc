#include "server/audit/writer.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server::audit {
namespace {

constexpr std::string_view kLineStart = R"({"time":")";
constexpr std::string_view kOverflow = "overflow";

std::string GapLine(WallTime now, std::string_view reason, const Gap& gap) {
  return StrCat(kLineStart, FormatRecordTime(now), "\"", EncodeGap(reason, gap));
}

}  // namespace

void Writer::Append(const Record& record, Priority priority) {
  const std::vector<std::string> lines = EncodeRecord(record);
  absl::MutexLock lock(&mutex_);
  const WallTime now = clock_.WallNow();
  const Gap span{.from = now,
                 .to = now,
                 .first_revision = record.revision,
                 .last_revision = record.revision,
                 .records = 1};
  if (queued_.cost >= (priority == Priority::kHigh ? queue_bytes_ : queue_bytes_ / 4)) {
    (priority == Priority::kHigh ? queued_.overflow : queued_.gaps[kOverflow]).Merge(span);
    ++lost_total_;
    return;
  }
  queued_.span.Merge(span);
  Enqueue(lines, now, 0);
}

bool Writer::AppendDurably(const Record& record, size_t held_bytes, OnDurable done) {
  const std::vector<std::string> lines = EncodeRecord(record);
  absl::MutexLock lock(&mutex_);
  if (queued_.cost >= queue_bytes_ / 2) {
    ++rejected_total_;
    return false;
  }
  queued_.waiters.push_back(std::move(done));
  Enqueue(lines, clock_.WallNow(), held_bytes);
  WriteBy(TimePoint::min());
  return true;
}

void Writer::Enqueue(const std::vector<std::string>& lines, WallTime now, size_t held_bytes) {
  const WallTime second = std::chrono::floor<std::chrono::seconds>(now);
  if (std::exchange(prefix_second_, second) != second) {
    time_prefix_ = StrCat(kLineStart, FormatRecordTime(second));
    time_prefix_.resize(time_prefix_.find('.') + 1);
  }
  const absl::Dec micros((now - second) / std::chrono::microseconds(1), absl::kZeroPad6);
  const size_t before = queued_.lines.size();
  for (const std::string& line : lines)
    StrAppend(&queued_.lines, time_prefix_, micros, "Z\"", line);
  // One huge record, such as a lease with a million keys, must not displace those that follow it.
  queued_.cost += std::min(queued_.lines.size() - before + held_bytes, queue_bytes_ / 8);
  if (before == 0) WriteBy(clock_.Now() + kBatchDelay);
  if (queued_.cost >= queue_bytes_ / 16) WriteBy(TimePoint::min());
}

void Writer::WriteBy(TimePoint due) {
  if (due >= write_at_) return;
  write_at_ = due;
  work_.SignalAll();
}

void Writer::AddGap(std::string_view reason, const Gap& gap) {
  absl::MutexLock lock(&mutex_);
  queued_.gaps[reason].Merge(gap);
  WriteBy(TimePoint::min());
}

void Writer::AwaitWritten(TimePoint deadline) {
  absl::MutexLock lock(&mutex_);
  const uint64_t batch = batches_begun_ + 1;
  WriteBy(TimePoint::min());
  while (batches_ended_ < batch && written_.WaitUntil(mutex_, deadline)) {
  }
}

void Writer::Wake() {
  absl::MutexLock lock(&mutex_);
  woken_ = true;
  work_.SignalAll();
}

bool Writer::Step(Wait wait) {
  {
    absl::MutexLock lock(&mutex_);
    while (wait == Wait::kYes && !woken_ && clock_.Now() < std::min(write_at_, sync_at_)) {
      work_.WaitUntil(mutex_, std::min(write_at_, sync_at_));
    }
    woken_ = false;
    if (queued_.lines.empty() && clock_.Now() < std::min(write_at_, sync_at_)) return false;
  }
  WriteQueued(/*sync=*/clock_.Now() >= sync_at_).IgnoreError();  // Account has handled it.
  return true;
}

Status Writer::WriteQueued(bool sync) {
  Batch batch;
  {
    absl::MutexLock lock(&mutex_);
    batch = std::exchange(queued_, {});
    write_at_ = TimePoint::max();
    ++batches_begun_;
  }
  Gap lost;
  const bool overflowed = batch.overflow.records > 0;
  if (overflowed) batch.lines += GapLine(clock_.WallNow(), kOverflow, batch.overflow);
  const bool has_gap = overflowed || !batch.gaps.empty();
  activity_.Begin();
  const Status status = Write(batch, sync || has_gap || !batch.waiters.empty(), &lost);
  activity_.End();
  Account(batch, status, lost);
  for (const OnDurable& done : batch.waiters) done(status.ok());
  return status;
}

Status Writer::Write(const Batch& batch, bool sync, Gap* lost) {
  std::string with_gaps;
  for (const auto& [reason, gap] : batch.gaps) with_gaps += GapLine(clock_.WallNow(), reason, gap);
  const std::string& lines = with_gaps.empty() ? batch.lines : with_gaps.append(batch.lines);
  const Status appended = lines.empty() ? absl::OkStatus() : file_.Append(lines);
  if (!lines.empty() && appended.ok()) activity_.OnWritten();
  unsynced_.Merge(batch.span);
  if (appended.ok() && !sync) {
    sync_at_ = std::min(sync_at_, clock_.Now() + kSyncInterval);
    return appended;
  }
  sync_at_ = TimePoint::max();
  // The gap covers the unsynced records too, but only a failed sync counts them as lost.
  *lost = std::exchange(unsynced_, {});
  activity_.Begin();
  if (appended.ok()) return file_.Sync();
  lost->records = batch.span.records;
  return appended;
}

void Writer::Account(const Batch& batch, const Status& status, const Gap& lost) {
  if (!status.ok() && !std::exchange(failing_, true)) {
    LOG_ERROR("failed to write the audit log", {"error", status});
  }
  const bool wrote = status.ok() && (!batch.lines.empty() || !batch.gaps.empty());
  if (wrote && std::exchange(failing_, false)) LOG_INFO("the audit log is writable again");
  absl::MutexLock lock(&mutex_);
  if (wrote || !status.ok()) errors_.last = status;
  if (!status.ok()) ++errors_.count;
  ++batches_ended_;
  written_.SignalAll();
  if (status.ok()) {
    records_total_ += batch.span.records + batch.waiters.size();
    // A gap without an end is counted when it is repeated with its end.
    for (const auto& [reason, gap] : batch.gaps) gaps_total_ += gap.last_revision != Revision(0);
    if (batch.overflow.records > 0) ++gaps_total_;
    return;
  }
  lost_total_ += lost.records;
  rejected_total_ += batch.waiters.size();
  for (const auto& [reason, gap] : batch.gaps) queued_.gaps[reason].Merge(gap);
  if (batch.overflow.records > 0) queued_.gaps[kOverflow].Merge(batch.overflow);
  if (lost.from <= lost.to) queued_.gaps["write error"].Merge(lost);
  WriteBy(clock_.Now() + kSyncInterval);
}

Writer::Errors Writer::errors() const {
  absl::MutexLock lock(&mutex_);
  return errors_;
}

void Writer::CollectMetrics(metrics::Samples* samples) const {
  absl::MutexLock lock(&mutex_);
  samples->AddCounter("kvorum_audit_records_total",
                      "The number of records written to the audit log.",
                      static_cast<double>(records_total_));
  samples->AddCounter("kvorum_audit_lost_records_total",
                      "The number of audit records lost to a write error or a full queue.",
                      static_cast<double>(lost_total_));
  samples->AddCounter("kvorum_audit_rejected_requests_total",
                      "The number of requests rejected by --audit-log-strict.",
                      static_cast<double>(rejected_total_));
  samples->AddCounter("kvorum_audit_gaps_total", "The number of gaps recorded in the audit log.",
                      static_cast<double>(gaps_total_));
}

}  // namespace kvorum::server::audit
