#include "server/backup/upload/segment_uploader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "proto/backup.pb.h"
#include "server/backup/catalog/catalog.h"
#include "server/backup/format/envelope.h"

namespace kvorum::server::backup {
namespace {

// A chain starts this many entries early, so that its first segment includes a request.
constexpr uint64_t kLeadInEntries = 64;

// Ends the segment at a request if it has one, because timelines are recognized by that.
void TrimToLastRequest(std::vector<LogEntry>* entries) {
  const auto last = std::find_if(entries->rbegin(), entries->rend(),
                                 [](const LogEntry& entry) { return RequestIdOf(entry) != 0; });
  if (last != entries->rend()) entries->erase(last.base(), entries->end());
}

}  // namespace

SegmentUploader::SegmentUploader(const LocalMember& member, ApplyHistory& history,
                                 Progress& progress, std::unique_ptr<Random> random)
    : member_(member),
      schedule_(member.target->schedule),
      history_(history),
      progress_(progress),
      random_(std::move(random)),
      log_(*member.env, member.paths.wal, history, member.start, member.start_term),
      finder_(member, history, log_) {}

TimePoint SegmentUploader::Step(TimePoint now) {
  const bool finishing = finishing_;
  const StatusOr<bool> more = finishing && !progress_.uploading() ? false : Work(now);
  if (!more.ok()) progress_.Report(Progress::Activity::kSegments, more.status());
  if (!more.ok() || !progress_.uploading()) log_.Close();
  if (more.value_or(false)) return now;
  if (finishing) {
    finished_.Notify();
    return TimePoint::max();
  }
  backoff_ = more.ok() ? Duration::zero()
                       : std::min(2 * backoff_ + schedule_.segment_interval,
                                  std::max(schedule_.check_interval, schedule_.segment_interval));
  return more.ok() ? now + schedule_.segment_interval : member_.clock->Now() + backoff_;
}

void SegmentUploader::Finish(TimePoint deadline) {
  finishing_ = true;
  RunSoon();
  finished_.WaitUntil(deadline);
}

StatusOr<bool> SegmentUploader::Work(TimePoint now) {
  if (!member_.ready()) return false;
  const bool leads = member_.leader() == member_.id;
  const bool role_changed = std::exchange(led_, leads) != leads;
  if (role_changed) next_check_ = now;
  TimelineState timeline = progress_.timeline();
  const bool ahead = history_.last_write() > timeline.last();
  if (!ahead && !timeline.NeedsBase() && leads == progress_.uploading() &&
      backoff_ == Duration::zero()) {
    return false;
  }
  if (now >= next_check_ || backoff_ > Duration::zero()) {
    RETURN_IF_ERROR(Check(leads));
    next_check_ = member_.clock->Now() + schedule_.check_interval;
    timeline = progress_.timeline();
  }
  bool more = false;
  if (progress_.uploading() && timeline.name.empty()) {
    RETURN_IF_ERROR(StartTimeline());
  } else if (progress_.uploading()) {
    ASSIGN_OR_RETURN(more, Continue(timeline));
  }
  progress_.Report(Progress::Activity::kSegments, absl::OkStatus());
  return more;
}

Status SegmentUploader::Check(bool leads) {
  const TimelineState before = progress_.timeline();
  const bool uploading = progress_.uploading();
  const Index known = std::min(checked_last_, before.last());
  ASSIGN_OR_RETURN(auto found, finder_.Find(known, /*verify=*/false));
  const bool same = (found ? found->timeline : "") == before.name;
  const Index last = found ? found->newest.back().last : Index(0);
  const bool stalled = was_ahead_ && same && last <= checked_last_;
  const bool upload =
      leads || (uploading ? !(found && ShouldYield(found->newest, known)) : stalled);
  // A member appends to the segments of another only after it has compared them with its WAL.
  if (upload && same && found && (!uploading || found->newest.back().upload.member != member_.id)) {
    ASSIGN_OR_RETURN(found, finder_.Find(known, /*verify=*/true));
  }

  TimelineState learned;
  if (found) {
    ObjectStore& store = *member_.target->store;
    learned = {.name = found->timeline, .tip = found->newest.back()};
    ASSIGN_OR_RETURN(const auto bases, ListBases(store, learned.name));
    ASSIGN_OR_RETURN(const auto gaps, ListGaps(store, learned.name));
    if (!bases.empty()) learned.base = bases.back();
    for (const GapName& gap : gaps) {
      learned.last_missing = std::max(learned.last_missing, gap.last);
      const bool is_new = learned.name == before.name && gap.last > checked_last_;
      if (is_new && gap.upload.member != member_.id) RETURN_IF_ERROR(FillGap(learned.name, gap));
    }
    if (learned.name != before.name) {
      LOG_INFO("found the timeline of the backup", {"timeline", learned.name});
    }
  }
  progress_.Learn(learned, /*may_switch=*/true);
  progress_.SetUploading(upload);
  if (upload != uploading) {
    LOG_INFO(upload ? "started to upload the backup" : "another member uploads the backup");
  }
  checked_last_ = learned.last();
  was_ahead_ = history_.last_write() > checked_last_;
  history_.Forget(checked_last_);
  return found ? finder_.Remember(learned.name) : absl::OkStatus();
}

bool SegmentUploader::ShouldYield(const std::vector<SegmentName>& newest, Index known) const {
  const MemberId leader = member_.leader();
  return std::ranges::any_of(newest, [&](const SegmentName& segment) {
    const MemberId writer = segment.upload.member;
    return segment.last > known && writer != member_.id &&
           (writer == leader || writer < member_.id);
  });
}

Status SegmentUploader::FillGap(const std::string& timeline, const GapName& gap) {
  const Index last = std::min(gap.last, history_.applied());
  for (Index next = gap.first; next <= last;) {
    ASSIGN_OR_RETURN(const auto segment, Upload(timeline, next, last, Timestamp(), gap.time));
    if (!segment) break;
    next = segment->last + 1;
  }
  return absl::OkStatus();
}

StatusOr<std::optional<Index>> SegmentUploader::RecentStart(Index from) {
  const Index last = history_.last_write();
  return log_.FirstAvailable(std::max(from, last - std::min(last.value(), kLeadInEntries)));
}

Status SegmentUploader::StartTimeline() {
  ASSIGN_OR_RETURN(const std::optional<Index> first, RecentStart(Index(1)));
  if (!first) return absl::OkStatus();  // The member has just installed a snapshot.
  const std::string name = finder_.NewName(static_cast<uint32_t>(random_->Next()));
  const Index last = std::max(*first, history_.last_write());
  ASSIGN_OR_RETURN(const auto segment, Upload(name, *first, last, Timestamp(), Timestamp::max()));
  if (!segment) return absl::UnavailableError("the newest entries are not readable in the WAL");
  LOG_INFO("started a timeline of the backup", {"timeline", name});
  progress_.Learn({.name = name, .tip = segment}, /*may_switch=*/true);
  checked_last_ = segment->last;
  return finder_.Remember(name);
}

StatusOr<bool> SegmentUploader::Continue(const TimelineState& timeline) {
  const Index first = std::max(timeline.last(), timeline.last_missing) + 1;
  const Index last = history_.last_write();
  if (first > last) return false;
  ASSIGN_OR_RETURN(const auto segment,
                   Upload(timeline.name, first, last, timeline.tip->time, Timestamp::max()));
  if (!segment) {
    RETURN_IF_ERROR(SkipMissingEntries(timeline));
    return false;
  }
  progress_.Learn({.name = timeline.name, .tip = segment});
  return segment->last < last;
}

Status SegmentUploader::SkipMissingEntries(const TimelineState& timeline) {
  const Index first = std::max(timeline.last(), timeline.last_missing) + 1;
  const Index applied = history_.applied();
  ASSIGN_OR_RETURN(const std::optional<Index> next, RecentStart(first + 1));
  const GapName gap{.first = first,
                    .last = next ? *next - 1 : applied,
                    .time = std::max(TimestampNow(*member_.clock), timeline.tip->time),
                    .upload = NewUploadId()};
  backuppb::Gap record;
  record.set_reason("the uploading member no longer had these entries in its WAL");
  const Target& target = *member_.target;
  ASSIGN_OR_RETURN(
      const uint64_t bytes,
      WriteObject(*target.store, target.keys, gap.Path(timeline.name), SerializeBounded(record)));
  LOG_WARN("the backup has a gap; taking a new base snapshot", {"timeline", timeline.name},
           {"first-index", gap.first.value()}, {"last-index", gap.last.value()});
  progress_.CountUpload(bytes);
  progress_.CountGap();
  progress_.Learn({.name = timeline.name, .last_missing = gap.last});
  return absl::OkStatus();
}

StatusOr<std::optional<SegmentName>> SegmentUploader::Upload(const std::string& timeline,
                                                             Index first, Index last,
                                                             Timestamp earliest, Timestamp latest) {
  last = std::min(last, first + (kMaxSegmentEntries - 1));
  ASSIGN_OR_RETURN(std::vector<LogEntry> read, log_.Read(first, last, schedule_.segment_bytes));
  if (read.empty()) return std::nullopt;
  TrimToLastRequest(&read);
  std::vector<TimedEntry> entries;
  entries.reserve(read.size());
  for (LogEntry& entry : read) entries.push_back({.entry = std::move(entry)});
  history_.SetTimes(entries);
  for (TimedEntry& timed : entries) {
    earliest = timed.time = std::clamp(timed.time, earliest, latest);
  }
  const LogEntry& end = entries.back().entry;
  const SegmentName name{.first = first,
                         .last = end.index,
                         .revision = history_.RevisionAt(end.index),
                         .time = entries.back().time,
                         .request = RequestIdOf(end),
                         .upload = NewUploadId()};
  const Target& target = *member_.target;
  ASSIGN_OR_RETURN(const uint64_t bytes, WriteObject(*target.store, target.keys,
                                                     name.Path(timeline), EncodeSegment(entries)));
  progress_.CountUpload(bytes);
  return name;
}

}  // namespace kvorum::server::backup
