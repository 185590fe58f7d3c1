#include "features/audit/writer.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/audit/destination.h"
#include "features/audit/lost_records.h"

namespace kvorum::audit {
namespace {

constexpr std::string_view kLineStart = R"({"time":")";
constexpr std::string_view kOverflow = "overflow";
constexpr std::string_view kNotWritten = "not written yet";

std::string GapLine(WallTime now, std::string_view reason, const Gap& gap) {
  return StrCat(kLineStart, FormatRecordTime(now), "\"", EncodeGap(reason, gap));
}

void MergeIfAny(std::string_view reason, const Gap& gap, Gaps* gaps) {
  if (gap.from <= gap.to) (*gaps)[reason].Merge(gap);
}

}  // namespace

Writer::Writer(Env& env, const Clock& clock, const Options& options, size_t queue_bytes)
    : env_(env), clock_(clock), options_(options), queue_bytes_(queue_bytes), file_(env, options) {
  if (const std::optional<int> fd = AuditStreamOf(options.path)) stream_.emplace(*fd);
}

void Writer::Append(const Record& record, Priority priority) {
  RecordLine first = EncodeLine(record);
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
  Enqueue(record, std::move(first), now, 0);
}

bool Writer::AppendDurably(const Record& record, size_t held_bytes, OnDurable done) {
  RecordLine first = EncodeLine(record);
  absl::MutexLock lock(&mutex_);
  if (queued_.cost >= queue_bytes_ / 2) {
    ++rejected_total_;
    return false;
  }
  queued_.waiters.push_back(std::move(done));
  Enqueue(record, std::move(first), clock_.WallNow(), held_bytes);
  WriteBy(TimePoint::min());
  return true;
}

// Encodes the lines after the first one here, so that a huge record is in memory only once.
void Writer::Enqueue(const Record& record, RecordLine line, WallTime now, size_t held_bytes) {
  const WallTime second = std::chrono::floor<std::chrono::seconds>(now);
  if (std::exchange(prefix_second_, second) != second) {
    time_prefix_ = StrCat(kLineStart, FormatRecordTime(second));
    time_prefix_.resize(time_prefix_.find('.') + 1);
  }
  const absl::Dec micros((now - second) / std::chrono::microseconds(1), absl::kZeroPad6);
  const size_t before = queued_.lines.size();
  const size_t ops = record.subject.ops.size();
  if (line.next_op < ops) {
    constexpr size_t kOpBytes = 32;  // The JSON around a key.
    size_t bytes = before + kLineTargetBytes;
    for (const KeyOp& op : record.subject.ops) bytes += op.key.size() + kOpBytes;
    queued_.lines.reserve(bytes);
  }
  for (;; line = EncodeLine(record, line.next_op)) {
    StrAppend(&queued_.lines, time_prefix_, micros, "Z\"", line.text);
    if (line.next_op == ops) break;
  }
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

Gaps Writer::AwaitWritten(TimePoint deadline) {
  absl::MutexLock lock(&mutex_);
  const uint64_t batch = batches_begun_ + 1;
  WriteBy(TimePoint::min());
  while (batches_ended_ < batch && written_.WaitUntil(mutex_, deadline)) {
  }
  Gaps gaps = writing_;
  for (const auto& [reason, gap] : queued_.gaps) gaps[reason].Merge(gap);
  MergeIfAny(kOverflow, queued_.overflow, &gaps);
  MergeIfAny(kNotWritten, queued_.span, &gaps);
  if (batches_ended_ >= batch) gaps.erase(kNotWritten);  // These records follow the call.
  return gaps;
}

void Writer::Wake() {
  absl::MutexLock lock(&mutex_);
  woken_ = true;
  work_.SignalAll();
}

bool Writer::Step(server::Wait wait) {
  {
    absl::MutexLock lock(&mutex_);
    while (wait == server::Wait::kYes && !woken_ && clock_.Now() < std::min(write_at_, sync_at_)) {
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
    writing_ = batch.gaps;
    MergeIfAny(kOverflow, batch.overflow, &writing_);
    MergeIfAny(kNotWritten, batch.span, &writing_);
  }
  Gap lost;
  const bool overflowed = batch.overflow.records > 0;
  if (overflowed) batch.lines += GapLine(clock_.WallNow(), kOverflow, batch.overflow);
  activity_.Begin();
  const Status status = Write(batch, sync || overflowed || !batch.waiters.empty(), &lost);
  activity_.End();
  Account(batch, status, lost);
  for (const OnDurable& done : batch.waiters) done(status.ok());
  return status;
}

Status Writer::CheckFile(Gaps* gaps) {
  ASSIGN_OR_RETURN(const bool lost, file_.CheckForLoss());
  if (!lost) return absl::OkStatus();
  LOG_WARN("the audit log was moved, deleted or truncated; continuing after a gap",
           {"path", options_.path});
  const StatusOr<std::vector<uint64_t>> numbers = ListFileNumbers(env_, options_.path);
  Gap gap = GapAfterLastRecord(env_, options_.path,
                               {.file = numbers.ok() ? numbers->back() : 0, .offset = 0});
  gap.to = clock_.WallNow();
  gap.last_revision = std::max(newest_revision_, gap.first_revision);
  (*gaps)[kFileLost].Merge(gap);
  absl::MutexLock lock(&mutex_);
  writing_[kFileLost].Merge(gap);
  return absl::OkStatus();
}

Status Writer::Write(Batch& batch, bool sync, Gap* lost) {
  const Status checked = stream_ ? absl::OkStatus() : CheckFile(&batch.gaps);
  sync |= !batch.gaps.empty();
  newest_revision_ =
      std::max({newest_revision_, batch.span.last_revision, batch.overflow.last_revision});
  for (const auto& [reason, gap] : batch.gaps) {
    newest_revision_ = std::max({newest_revision_, gap.first_revision, gap.last_revision});
  }
  std::string with_gaps;
  for (const auto& [reason, gap] : batch.gaps) with_gaps += GapLine(clock_.WallNow(), reason, gap);
  const std::string& lines = with_gaps.empty() ? batch.lines : with_gaps.append(batch.lines);
  // Without lines, a failed check matters only if it has failed to sync earlier ones.
  Status appended = lines.empty() && unsynced_.records == 0 ? absl::OkStatus() : checked;
  if (!lines.empty() && appended.ok()) {
    appended = stream_ ? stream_->Append(lines) : file_.Append(lines);
  }
  if (!lines.empty() && appended.ok()) {
    activity_.OnWritten();
    absl::MutexLock lock(&mutex_);
    writing_.clear();
  }
  if (stream_ && appended.ok()) return appended;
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
  writing_.clear();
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
  MergeIfAny(kOverflow, batch.overflow, &queued_.gaps);
  MergeIfAny("write error", lost, &queued_.gaps);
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

}  // namespace kvorum::audit
