#include "server/stages/wal_stage.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/failpoint/failpoint.h"
#include "base/metrics/metrics.h"
#include "server/fatal.h"
#include "wal/segment.h"

namespace kvorum::server {
namespace {

metrics::Gauge& wal_queue_length = metrics::Default().AddGauge(
    "kvorum_wal_queue_length", "Number of Raft entries waiting to be written to the WAL.");

int64_t CostOf(const WalStage::Append& append) {
  int64_t cost = sizeof(append);
  for (const LogEntry& entry : append.entries) cost += sizeof(entry) + entry.data.size();
  return cost;
}

raftpb::Snapshot ToProto(const raft::Snapshot& snapshot) {
  raftpb::Snapshot result;
  raftpb::SnapshotMetadata* const metadata = result.mutable_metadata();
  metadata->set_index(snapshot.metadata.index.value());
  metadata->set_term(snapshot.metadata.term.value());
  *metadata->mutable_conf_state() = snapshot.metadata.conf_state;
  result.set_data(std::string(snapshot.data.view()));
  return result;
}

// Returns true if a torn write must not keep `entry` without the commit index that came with it.
bool DependsOnCommit(const LogEntry& entry, const raft::SnapshotPtr& snapshot) {
  // Replay ignores a snapshot above the commit index, so the entry would not continue the log.
  if (snapshot && entry.index == snapshot->metadata.index + 1) return true;
  // A member must not campaign with a configuration that is two changes behind its log, because
  // that quorum need not overlap the current one. The initial members, whose entries have term 1,
  // are exempt: they are a valid configuration only together.
  return raft::IsConfChange(entry) && entry.term > Term(1);
}

uint64_t FirstLockedSegment(const wal::Wal& wal) {
  return wal::SegmentName::Parse(wal.locked_segments().front()).value_or(wal::SegmentName()).seq;
}

void ReportSaved(const WalStage::LocalSnapshot& own) {
  if (own.on_saved) own.on_saved();
}

}  // namespace

WalStage::WalStage(std::unique_ptr<wal::Wal> wal, wal::snap::Snapshotter snapshotter,
                   HardState hard_state, const Clock& clock, WalProgress* progress, Output output,
                   LogTimeline* timeline)
    : inbox_(kQueueBytes),
      wal_(std::move(wal)),
      snapshotter_(std::move(snapshotter)),
      hard_state_(hard_state),
      clock_(clock),
      progress_(*progress),
      output_(std::move(output)),
      timeline_(timeline) {
  first_locked_segment_ = FirstLockedSegment(*wal_);
  wal_->SetWaitForSpace([this](const Status& error) { return WaitForSpace(error); });
}

// This never rejects a write, because a Ready cannot be returned to Raft. The raft loop checks
// congested() before it proposes more.
void WalStage::Push(Append append) {
  const int64_t cost = CostOf(append);
  if (!append.entries.empty()) wal_queue_length.Add(std::ssize(append.entries));
  inbox_.Push(Task(std::move(append)), cost);
}

void WalStage::Push(LocalSnapshot snapshot) { inbox_.Push(Task(std::move(snapshot)), 1); }

void WalStage::YieldSpareBytes() {
  if (spare_bytes() == 0 || yield_wanted_.exchange(true)) return;
  inbox_.Wake();
}

bool WalStage::Step(Wait wait) {
  const TimePoint wake_at = waiting_.empty() ? TimePoint::max() : retry_at_;
  const bool worked = Work(wait == Wait::kYes ? inbox_.PopAll(wake_at) : inbox_.TryPopAll());
  activity_.End();
  return worked;
}

bool WalStage::Work(std::vector<Task> tasks) {
  const bool news = !tasks.empty();
  if (abandoned_) return false;
  if (yield_wanted_.exchange(false)) ReleaseSpareSegment();
  if (!waiting_.empty()) {
    std::move(tasks.begin(), tasks.end(), std::back_inserter(waiting_));
    if (clock_.Now() < retry_at_) return news;
    tasks = std::exchange(waiting_, {});
  }
  if (tasks.empty()) return false;
  Durable done;
  size_t taken = 0;
  while (taken < tasks.size() && Take(tasks[taken], &done)) ++taken;
  Finish(&done);
  if (abandoned_) return false;
  if (taken < tasks.size()) {
    tasks.erase(tasks.begin(), tasks.begin() + static_cast<ptrdiff_t>(taken));
    waiting_ = std::move(tasks);
    SaveWaitingSnapshots();
    PublishFreeBytes();
    retry_at_ = clock_.Now() + kFreeSpaceRetryInterval;
    return news;
  }
  ReportSpace(absl::OkStatus());
  activity_.Begin();
  PrepareNextSegment();
  activity_.Begin();
  OrDie(wal_->WriteZerosAhead(), "failed to write the WAL");
  PublishFreeBytes();
  return true;
}

bool WalStage::Take(Task& task, Durable* done) {
  activity_.Begin();
  if (abandoned_ || !EnsureSpaceFor(task)) return false;
  if (Append* const append = std::get_if<Append>(&task)) {
    Write(std::move(*append), done);
  } else {
    Finish(done);
    if (!abandoned_) Save(std::get<LocalSnapshot>(task));
  }
  return true;
}

// The WAL already has the entries of a local snapshot, so it depends on no waiting write.
void WalStage::SaveWaitingSnapshots() {
  Durable none;
  std::erase_if(waiting_, [&](Task& task) {
    return std::holds_alternative<LocalSnapshot>(task) && Take(task, &none);
  });
  // Replay would ignore the snapshot if an overtaken write lowered the commit index again.
  for (Task& task : waiting_) {
    Append* const append = std::get_if<Append>(&task);
    if (append == nullptr || !append->hard_state) continue;
    append->hard_state->commit = std::max(append->hard_state->commit, recorded_);
  }
}

bool WalStage::EnsureSpaceFor(const Task& task) {
  constexpr int64_t kRecordOverhead = 64;
  int64_t bytes = 4096;  // Allowance for hard states and snapshot records.
  const Append* const append = std::get_if<Append>(&task);
  if (append != nullptr) bytes += CostOf(*append) + kRecordOverhead * std::ssize(append->entries);
  Status made = wal_->Reserve(static_cast<uint64_t>(bytes));
  if (made.ok() && append != nullptr && append->snapshot) {
    FAILPOINT(raftBeforeSaveSnap);
    made = snapshotter_.SaveSnap(ToProto(*append->snapshot));
  }
  if (absl::IsResourceExhausted(made)) {
    ReportSpace(made);
    return false;
  }
  OrDie(made, "failed to reserve WAL space or save the snapshot file");
  return true;
}

void WalStage::ReportSpace(const Status& status) {
  const bool full = !status.ok();
  if (waits_for_space_.load(std::memory_order_relaxed) == full) return;
  waits_for_space_ = full;
  progress_.SetHalted(full);
  if (full) {
    LOG_ERROR("not enough disk space to write the WAL; waiting for free space", {"error", status});
    output_.on_segments_changed();
  } else {
    LOG_INFO("disk space is available again; resuming WAL writes");
  }
}

// A backend without access to its directory waits as if its disk were full, and requests this
// space. The WAL has then probably lost access too, and a failed removal would be fatal.
bool WalStage::ReleaseSpareSegment() {
  activity_.Begin();
  if (!output_.has_directory_access()) return false;
  // On a copy-on-write file system even a removal can fail for lack of space.
  if (const Status removed = wal_->DiscardNext(); !absl::IsResourceExhausted(removed)) {
    OrDie(removed, "failed to remove a preallocated WAL segment");
  }
  prepare_at_ = clock_.Now() + kYieldInterval;
  PublishFreeBytes();
  return true;
}

bool WalStage::WaitForSpace(const Status& error) {
  // The spare segment's space is enough to log a compaction, which frees more.
  if (wal_->has_next() && wal_->reservation() != Reservation::kNone && ReleaseSpareSegment()) {
    return true;
  }
  ReportSpace(error);
  activity_.End();
  abandoned_ = stopping_.WaitFor(kFreeSpaceRetryInterval);
  activity_.Begin();
  if (abandoned_) LOG_WARN("stopping with unacknowledged WAL writes because the disk is full");
  return !abandoned_;
}

bool WalStage::CheckWrite(const Status& status, std::string_view doing) const {
  if (abandoned_) return false;
  OrDie(status, doing);
  return true;
}

void WalStage::OrDie(const Status& status, std::string_view doing) const {
  if (status.ok()) return;
  progress_.SetHalted(true);  // Fatal may only suspend this thread.
  Fatal(doing, {{"error", status}});
}

void WalStage::PublishFreeBytes() {
  const uint64_t next = wal_->has_next() ? wal::kSegmentBytes : 0;
  const uint64_t tail = wal::kSegmentBytes - std::min(wal_->tail_bytes(), wal::kSegmentBytes);
  const Reservation reservation = wal_->reservation();
  writes_need_space_.store(reservation != Reservation::kInPlace, std::memory_order_relaxed);
  spare_bytes_.store(reservation == Reservation::kNone ? 0 : next, std::memory_order_relaxed);
  // Only a new segment increases the value.
  if (free_bytes_.exchange(tail + next, std::memory_order_relaxed) < tail + next) {
    output_.on_segments_changed();
  }
}

// Preallocates the next segment now, so that no write waits for it when the current one is full.
void WalStage::PrepareNextSegment() {
  const TimePoint now = clock_.Now();
  if (now < prepare_at_) return;
  const Status status = wal_->PrepareNext();
  if (!absl::IsResourceExhausted(status)) {
    return OrDie(status, "failed to preallocate the next WAL segment");
  }
  LOG_WARN("not enough disk space for the next WAL segment; will retry", {"error", status},
           {"interval", kPrepareInterval});
  prepare_at_ = now + kPrepareInterval;
}

void WalStage::SaveReceived(const raft::Snapshot& snapshot) {
  const raft::SnapshotMetadata& metadata = snapshot.metadata;
  FAILPOINT(raftBeforeWALSaveSnaphot);  // The misspelling is etcd's.
  CheckWrite(
      wal_->SaveSnapshot(
          {.index = metadata.index, .term = metadata.term, .conf_state = metadata.conf_state}),
      "failed to record the snapshot in the WAL");
  FAILPOINT(raftAfterSaveSnap);
}

// The hard state follows the entries, because its commit index may refer to them. A torn write
// keeps a prefix of the records, so an entry that depends on the commit index is preceded by
// another hard state, which commits at most the entries before it.
void WalStage::WriteEntriesAndState(const Append& append) {
  std::span<const LogEntry> unwritten = append.entries;
  for (const LogEntry& entry : append.entries) {
    if (!append.hard_state || !DependsOnCommit(entry, append.snapshot)) continue;
    HardState earlier = *append.hard_state;
    earlier.commit = std::min(earlier.commit, entry.index - 1);
    if (earlier.commit <= hard_state_.commit) continue;
    const size_t before = entry.index - unwritten.front().index;
    CheckWrite(wal_->Append(earlier, unwritten.first(before)), "failed to write the WAL");
    unwritten = unwritten.subspan(before);
    hard_state_ = earlier;
  }
  if (append.hard_state) hard_state_ = *append.hard_state;
  CheckWrite(wal_->Append(append.hard_state.value_or(HardState()), unwritten),
             "failed to write the WAL");
}

void WalStage::Write(Append append, Durable* done) {
  if (timeline_ != nullptr && unsynced_ == Index(0)) unsynced_since_ = clock_.Now();
  if (append.snapshot) {
    SaveReceived(*append.snapshot);
    unsynced_ = append.snapshot->metadata.index;
  }
  if (!append.entries.empty()) unsynced_ = append.entries.back().index;
  WriteEntriesAndState(append);
  if (!append.entries.empty()) wal_queue_length.Add(-std::ssize(append.entries));
  if (append.snapshot) {
    recorded_ = append.snapshot->metadata.index;
    // Once the snapshot record is synced, the earlier segments can be released.
    if (!CheckWrite(wal_->Sync(), "failed to sync the WAL")) return;
    UnlockBefore(append.snapshot->metadata.index);
    FAILPOINT(raftAfterWALRelease);
    LOG_INFO("saved snapshot to disk", {"snapshot-index", append.snapshot->metadata.index.value()});
    done->snapshots.push_back(std::move(append.snapshot));
  }
  for (raft::AppendAck& ack : append.acks) done->acks.push_back(std::move(ack));
  for (raft::Message& message : append.messages) done->messages.push_back(std::move(message));
  for (LogEntry& entry : append.committed) done->committed.push_back(std::move(entry));
}

void WalStage::Finish(Durable* done) {
  const bool has_committed = !done->committed.empty();
  activity_.Begin();
  const bool sync = wal_->must_sync() || has_committed;
  const TimePoint began = clock_.Now();
  const Status written = sync ? wal_->Sync() : wal_->Write();
  if (sync) activity_.OnWritten(clock_.Now() - began);
  activity_.End();  // on_durable may apply entries inline.
  if (!CheckWrite(written, "failed to sync the WAL")) return;
  if (const Index last = std::exchange(unsynced_, Index(0)); last != Index(0)) {
    progress_.SetSynced(last);
    if (timeline_ != nullptr) timeline_->OnSynced(last, unsynced_since_, clock_.Now());
  }
  if (!done->acks.empty() || has_committed) output_.on_durable(std::move(*done));
  *done = {};
}

void WalStage::Save(const LocalSnapshot& own) {
  const raftpb::SnapshotMetadata& metadata = own.snapshot.metadata();
  const Index index(metadata.index());
  if (index < recorded_) return;  // A later snapshot is already recorded.
  if (index == recorded_) return ReportSaved(own);
  // Replay ignores snapshot records above the last commit index in the WAL, and the write that
  // advanced that index may not have reached it.
  if (hard_state_.commit < index) {
    activity_.Begin();
    hard_state_.commit = index;
    if (!CheckWrite(wal_->Append(hard_state_, {}), "failed to write the WAL")) return;
  }
  activity_.Begin();
  const Status saved = snapshotter_.SaveSnap(own.snapshot);
  activity_.Begin();
  if (absl::IsResourceExhausted(saved)) return;  // Keep the WAL until the next snapshot.
  OrDie(saved, "failed to save snapshot");
  const Status recorded = wal_->SaveSnapshot(
      {.index = index, .term = Term(metadata.term()), .conf_state = metadata.conf_state()});
  if (!CheckWrite(recorded, "failed to record the snapshot in the WAL")) return;
  UnlockBefore(index);
  recorded_ = index;
  LOG_INFO("saved snapshot to disk", {"snapshot-index", index.value()});
  ReportSaved(own);
}

void WalStage::UnlockBefore(Index index) {
  OrDie(wal_->ReleaseLockTo(index), "failed to release WAL segments");
  first_locked_segment_ = FirstLockedSegment(*wal_);
  output_.on_segments_changed();
}

void WalStage::Close() {
  StopWaitingForSpace();
  CheckWrite(wal_->Close(), "failed to close the WAL");
}

}  // namespace kvorum::server
