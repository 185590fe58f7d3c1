#include "features/backup/upload/segment_uploader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "features/backup/apply_settings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/envelope.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

// The last request is searched among this many entries.
constexpr uint64_t kRecentEntries = 64;
// The leader retries within this many segment intervals, which bounds the loss after an outage.
constexpr int kMaxLeaderBackoff = 3;
// Without writes, a member that does not upload skips this many checks of the target in a row.
constexpr int kSkippedIdleChecks = 5;

// Ends the segment at a request if it has one, because timelines are recognized by that.
void TrimToLastRequest(std::vector<LogEntry>* entries) {
  const auto last = std::find_if(entries->rbegin(), entries->rend(),
                                 [](const LogEntry& entry) { return RequestIdOf(entry) != 0; });
  if (last != entries->rend()) entries->erase(last.base(), entries->end());
}

// Returns the first entry of `gap` that no segment holds, or an index after the gap.
StatusOr<Index> FirstUnfilled(ObjectStore& store, const std::string& timeline, const GapName& gap) {
  Index next = gap.first;
  for (const auto cursor = SegmentCursor::New(store, timeline, next); next <= gap.last;) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> segment, cursor->Next());
    if (!segment || segment->first > next) break;
    next = std::max(next, segment->last + 1);
  }
  return next;
}

bool HasNotice(const std::vector<NoticeName>& notices, const NoticeName& wanted) {
  return std::ranges::any_of(notices, [&](const NoticeName& notice) {
    return notice.kind == wanted.kind && notice.other == wanted.other;
  });
}

void ReportStoreWarning(const LocalMember& member) {
  constexpr auto kType = server::ConditionType::kSettingIneffective;
  const std::string subject = "backup-url#store";
  const std::string warning = member.target->store->Warning();
  if (warning.empty()) return member.conditions->Clear(kType, subject);
  if (!member.conditions->Has(kType, subject)) {
    LOG_WARN("a setting of the backup has no effect", {"detail", warning});
  }
  member.conditions->Raise({.type = kType, .subject = subject, .detail = warning});
}

}  // namespace

SegmentUploader::SegmentUploader(const LocalMember& member, ApplyHistory& history,
                                 Progress& progress, Handover& handover,
                                 std::unique_ptr<Random> random)
    : member_(member),
      schedule_(member.target->schedule),
      history_(history),
      progress_(progress),
      handover_(handover),
      random_(std::move(random)),
      log_(member, history),
      matcher_(member, history, log_),
      finder_(member, matcher_),
      keys_(member),
      doubts_(member, history, *random_) {}

TimePoint SegmentUploader::Step(TimePoint now) {
  const bool finishing = finishing_;
  const Duration interval = schedule_.segment_interval;
  const bool leads = member_.leader() == member_.id;
  // Under a leader that is not ready yet, the other members already accept writes.
  const bool may_work = leads || member_.ready();
  if (may_work) progress_.BeginFirstCheck();
  progress_.Report(Progress::Activity::kLatent, member_.target->store->LatentError());
  ReportStoreWarning(member_);
  InheritFromPeers(now);
  handover_.SetOwn(finder_.remembered(), keys_.remembered());
  if (std::exchange(led_, leads) != leads) next_check_ = retry_at_ = now;
  if (now < retry_at_ && !finishing) return std::min(retry_at_, now + interval);

  const StatusOr<bool> more =
      !may_work || (finishing && !leads && !progress_.uploading()) ? false : Work(now, leads);
  if (more.ok()) {
    backoff_.Reset();
  } else {
    progress_.Report(Progress::Activity::kSegments, more.status());
    const Duration limit = leads ? kMaxLeaderBackoff * interval : schedule_.check_interval;
    retry_at_ = member_.clock->Now() +
                backoff_.Next({.increment = interval, .max = std::max(limit, interval)});
  }
  if (more.value_or(false)) return now;
  if (!more.ok() || !progress_.uploading()) log_.Close();
  if (!finishing) return now + interval;
  finished_.Notify();
  return TimePoint::max();
}

void SegmentUploader::Finish(TimePoint deadline) {
  finishing_ = true;
  RunSoon();
  finished_.WaitUntil(deadline);
}

void SegmentUploader::InheritFromPeers(TimePoint now) {
  // Check reports an unreadable file.
  if (!finder_.Load().ok() || !keys_.Load().ok()) return;
  if (finder_.forked() || !finder_.remembered().empty()) return;
  const Handover::Timelines timelines = handover_.heard().timelines;
  if (timelines.empty()) return;
  const auto& [name, details] = *timelines.rbegin();
  LOG_INFO("learned the timeline of the backup from a peer", {"timeline", name});
  if (!details.key_id.empty()) keys_.Remember(details.key_id);
  finder_.Inherit(name);
  if (details.age > progress_.status().age) progress_.SetUnprotectedSince(now - details.age);
  next_check_ = now;
  no_gap_before_ = TimePoint::max();
}

StatusOr<bool> SegmentUploader::Work(TimePoint now, bool leads) {
  TimelineState timeline = progress_.timeline();
  if (IsIdle(now, leads, timeline)) return false;
  bool check =
      now >= next_check_ || backoff_.active() || (progress_.uploading() && timeline.name.empty());
  if (!check && progress_.uploading()) {
    ASSIGN_OR_RETURN(const bool known, EndsAsKnown(timeline));
    check = !known;
  }
  unconfirmed_ = false;
  if (check) {
    RETURN_IF_ERROR(Check(leads));
    progress_.EndFirstCheck();
    next_check_ = member_.clock->Now() + schedule_.check_interval;
    timeline = progress_.timeline();
  }
  bool more = false;
  if (progress_.uploading()) {
    ASSIGN_OR_RETURN(more, timeline.name.empty() ? StartTimeline() : Continue(timeline, check));
  }
  if (!more) {
    ASSIGN_OR_RETURN(more, FillGap(timeline.name));
  }
  if (!more && now >= next_gap_review_) RETURN_IF_ERROR(ReviewGaps(now, timeline.name));
  progress_.Report(Progress::Activity::kSegments, absl::OkStatus());
  return more;
}

Index SegmentUploader::LastToUpload(const TimelineState& timeline) const {
  const Index base =
      std::max(progress_.base_in_progress(), timeline.base ? timeline.base->index : Index(0));
  return std::max(history_.last_write(), std::min(base, history_.applied()));
}

bool SegmentUploader::IsIdle(TimePoint now, bool leads, const TimelineState& timeline) const {
  const int skipped =
      leads || has_problems_ || progress_.status().gap_is_recent ? 0 : kSkippedIdleChecks;
  return now < next_check_ + skipped * schedule_.check_interval &&
         LastToUpload(timeline) <= timeline.end() && !timeline.NeedsBase() && open_gaps_.empty() &&
         leads == progress_.uploading() && !backoff_.active() && !unconfirmed_;
}

StatusOr<bool> SegmentUploader::EndsAsKnown(const TimelineState& timeline) {
  ASSIGN_OR_RETURN(const auto listed,
                   ListSegmentsNear(*member_.target->store, timeline.name,
                                    std::min(checked_last_, timeline.last()), timeline.last() + 1));
  return !listed.empty() && listed.back().last == timeline.last() &&
         std::ranges::all_of(listed, [this](const auto& name) { return matcher_.Trusts(name); });
}

Status SegmentUploader::Check(bool leads) {
  // A base snapshot that arrives during the listing must not count as lost.
  const TimelineState before = progress_.timeline();
  const Index known = std::min(checked_last_, before.last());
  keys_.Reload();
  finder_.Reject(progress_.conflicting_timeline());
  std::optional<Found> found;
  bool upload = false;
  // A member appends to a timeline only after it has compared the newest objects with its WAL.
  for (bool confirmed = false; !confirmed;) {
    ASSIGN_OR_RETURN(found, finder_.Find(known, handover_.heard().timelines));
    upload = ShouldUpload(leads, found, known);
    if (!upload || !found) break;
    ASSIGN_OR_RETURN(confirmed, finder_.Confirm(*found));
  }
  ASSIGN_OR_RETURN(const KeyGuard::Verdict keys,
                   keys_.Check(found, finder_.newest_listed(), upload));
  upload = upload && keys.refusal.empty();
  Adopt(before, found);
  if (upload != progress_.uploading()) {
    LOG_INFO(upload ? "started to upload the backup" : "another member uploads the backup");
  }
  progress_.SetUploading(upload);
  const bool exposed = keys.unencrypted && !upload;
  const std::string warning = exposed ? "another member uploads without encryption" : keys.warning;
  ReportProblems(found, keys.refusal.empty() ? warning : keys.refusal);
  if (!keys.refusal.empty()) return absl::FailedPreconditionError(keys.refusal);
  const std::optional<NoticeName>& notice = finder_.notice();
  if (!upload || !found || !notice || HasNotice(found->notices, *notice)) return absl::OkStatus();
  return UploadNotice(found->timeline, *notice);
}

bool SegmentUploader::ShouldUpload(bool leads, const std::optional<Found>& found,
                                   Index known) const {
  if (leads) return true;
  if (progress_.uploading()) return !(found && ShouldYield(found->newest, known));
  const bool same = (found ? found->timeline : "") == progress_.timeline().name;
  return was_ahead_ && same && (found ? found->newest.back().last : Index(0)) <= checked_last_;
}

void SegmentUploader::Adopt(const TimelineState& before, const std::optional<Found>& found) {
  TimelineState learned;
  std::vector<GapName> gaps;
  if (found) {
    learned = {.name = found->timeline, .tip = found->newest.back(), .base = found->base};
    gaps = found->gaps;
    if (!gaps.empty()) learned.last_missing = gaps.back().last;
    if (learned.name != before.name) {
      LOG_INFO("found the timeline of the backup", {"timeline", learned.name});
    }
    finder_.Remember(learned.name);
    no_gap_before_ =
        std::min(no_gap_before_, member_.clock->Now() + schedule_.segment_interval * 3 / 2);
    pending_.reset();
    start_wanted_since_.reset();
  }
  NoteLostObjects(before, found && found->broken, &learned);
  if (learned.name != before.name) open_gaps_.clear();
  for (const GapName& gap : gaps) {
    if (std::ranges::count(listed_gaps_, gap) == 0) open_gaps_.push_back(gap);
  }
  if (gaps != listed_gaps_) {
    next_gap_review_ = TimePoint::min();
    gap_reviews_.Reset();
  }
  listed_gaps_ = std::move(gaps);
  progress_.Learn(learned, /*may_switch=*/true);
  checked_last_ = learned.last();
  was_ahead_ = history_.last_write() > learned.end();
  history_.Forget(checked_last_);
}

void SegmentUploader::NoteLostObjects(const TimelineState& before, bool broken,
                                      TimelineState* learned) {
  const std::optional<NoticeName>& notice = finder_.notice();
  const bool vanished = notice && notice->kind == NoticeName::Kind::kVanished;
  if (learned->name != before.name && !vanished) return;
  const bool base = before.base && (!learned->base || learned->base->index < before.base->index);
  const bool tip = learned->last() < before.last() && before.last_missing < before.last();
  if (!base && !tip && !broken) return;
  LOG_WARN("objects of the backup have disappeared or were replaced", {"timeline", before.name});
  progress_.CountLoss();
  if (base) progress_.ForgetBase(*before.base);
  if ((tip || broken) && !vanished) {
    learned->last_missing = std::max(learned->end(), before.last());
  }
}

void SegmentUploader::ReportProblems(const std::optional<Found>& found,
                                     const std::string& key_problem) {
  using Kind = NoticeName::Kind;
  BackupProblems problems{.key = key_problem};
  const auto report = [&problems](const NoticeName& notice) {
    if (notice.kind == Kind::kVanished) problems.vanished_timeline = notice.other;
    if (notice.kind == Kind::kForked) problems.forked_timeline = notice.other;
  };
  if (found) std::ranges::for_each(found->notices, report);
  // A follower that was down may yet find that its cluster has moved on to another timeline.
  const bool may_find = !found && finder_.undecided() && !progress_.uploading();
  if (const std::optional<NoticeName>& notice = finder_.notice(); notice && !may_find) {
    report(*notice);
    // Unlike the others, this problem ends with its cause, and not with its notice.
    if (notice->kind == Kind::kShared) problems.newer_timeline = notice->other;
  }
  has_problems_ = problems != BackupProblems();
  progress_.SetProblems(problems);
}

Status SegmentUploader::UploadNotice(const std::string& timeline, NoticeName notice) {
  notice.time = TimestampNow(*member_.clock);
  notice.upload = NewUploadId();
  const Target& target = *member_.target;
  return WriteObject(*target.store, target.keys.Get(), notice.Path(timeline), "").status();
}

bool SegmentUploader::ShouldYield(const std::vector<SegmentName>& newest, Index known) const {
  const MemberId leader = member_.leader();
  const bool cut_off = leader == MemberId(0) && newest.back().last > history_.applied();
  if (cut_off) return true;
  return std::ranges::any_of(newest, [&](const SegmentName& segment) {
    const MemberId writer = segment.upload.member;
    return segment.last > known && writer != member_.id &&
           (writer == leader || writer < member_.id);
  });
}

StatusOr<bool> SegmentUploader::FillGap(const std::string& timeline) {
  if (open_gaps_.empty() || open_gaps_.front().last > history_.applied()) return false;
  GapName& gap = open_gaps_.front();
  ASSIGN_OR_RETURN(gap.first, FirstUnfilled(*member_.target->store, timeline, gap));
  std::optional<SegmentName> segment;
  if (gap.first <= gap.last) {
    ASSIGN_OR_RETURN(
        segment, Upload(timeline, gap.first, gap.last, {.latest = gap.time, .needs_anchor = true}));
  }
  if (segment && segment->last < gap.last) {
    gap.first = segment->last + 1;
    return true;
  }
  if (segment) {
    LOG_INFO("filled a gap of the backup", {"timeline", timeline},
             {"last-index", gap.last.value()});
  }
  open_gaps_.pop_front();
  return !open_gaps_.empty();
}

Status SegmentUploader::ReviewGaps(TimePoint now, const std::string& timeline) {
  std::optional<GapName> unfilled;
  for (auto gap = listed_gaps_.rbegin(); gap != listed_gaps_.rend() && !unfilled; ++gap) {
    ASSIGN_OR_RETURN(const Index first, FirstUnfilled(*member_.target->store, timeline, *gap));
    if (first <= gap->last) unfilled = *gap;
  }
  progress_.SetUnfilledGap(unfilled);
  // A review lists many segments, and most gaps are filled at once or never.
  const BackoffPolicy pauses{.min = schedule_.segment_interval, .max = schedule_.audit_interval};
  next_gap_review_ = unfilled ? now + gap_reviews_.Next(pauses) : TimePoint::max();
  return absl::OkStatus();
}

StatusOr<std::optional<Index>> SegmentUploader::RecentStart(Index from) {
  const Index last = history_.last_write();
  from = std::max(from, last - std::min(last.value(), kRecentEntries));
  ASSIGN_OR_RETURN(std::optional<Index> start, log_.FirstAvailable(from));
  for (std::optional<Index> next = start; next && *next <= last;) {
    ASSIGN_OR_RETURN(const auto entries, log_.Read(*next, last, schedule_.segment_bytes));
    if (entries.empty()) return std::nullopt;
    for (const LogEntry& entry : entries) {
      if (RequestIdOf(entry) != 0) start = entry.index;
    }
    const Index after = *next + entries.size();
    ASSIGN_OR_RETURN(next, log_.FirstAvailable(after));
    if (after <= last && next != after) start = next;  // A snapshot has replaced some entries.
  }
  return start;
}

bool SegmentUploader::MayStartTimeline() {
  // Until the member is ready, its last request may belong to a history that it has left.
  if (finder_.forked()) return member_.ready();
  const Handover::Heard heard = handover_.heard();
  const bool is_new = finder_.remembered().empty();
  if (is_new && !heard.timelines.empty()) return false;  // The next step inherits one.
  if (member_.ready() && !finder_.undecided() && !(is_new && heard.incomplete)) return true;
  // The next segment or report of another member would show whether its timeline matches.
  const TimePoint now = member_.clock->Now();
  if (!start_wanted_since_) start_wanted_since_ = now;
  const Duration wait = led_ ? schedule_.segment_interval * 3 / 2 : 2 * schedule_.check_interval;
  return now - *start_wanted_since_ >= wait;
}

StatusOr<bool> SegmentUploader::StartTimeline() {
  if (!MayStartTimeline()) return false;
  // A retry repeats the segment, so that a failed upload that still arrives leaves no stray
  // timeline.
  if (!pending_ || pending_->name < finder_.newest_listed()) {
    ASSIGN_OR_RETURN(const std::optional<Index> start, RecentStart(Index(1)));
    if (!start) return absl::UnavailableError("the newest entries are not readable in the WAL");
    pending_ = {.name = finder_.NewName(static_cast<uint32_t>(random_->Next())), .first = *start};
  }
  // The notice comes first, so that no member can find the timeline without it.
  if (finder_.notice() && !pending_->has_notice) {
    RETURN_IF_ERROR(UploadNotice(pending_->name, *finder_.notice()));
    pending_->has_notice = true;
  }
  const PendingTimeline timeline = *pending_;
  ASSIGN_OR_RETURN(const auto segment, Upload(timeline.name, timeline.first, timeline.first,
                                              {.starts_timeline = true}));
  pending_.reset();
  if (!segment) return absl::UnavailableError("the timeline's first entry has left the WAL");
  LOG_INFO("started a timeline of the backup", {"timeline", timeline.name});
  if (const std::string& other = finder_.newest_listed();
      !other.empty() && other != timeline.name) {
    LOG_WARN("the backup target has an earlier timeline, which this cluster does not continue",
             {"timeline", timeline.name}, {"earlier-timeline", other});
  }
  start_wanted_since_.reset();
  progress_.Learn({.name = timeline.name, .tip = segment}, /*may_switch=*/true);
  checked_last_ = segment->last;
  finder_.Remember(timeline.name);
  return true;
}

StatusOr<bool> SegmentUploader::Continue(const TimelineState& timeline, bool checked) {
  const Index first = timeline.end() + 1;
  const Index last = LastToUpload(timeline);
  RETURN_IF_ERROR(doubts_.RecordSteps(timeline.name));
  if (first > last) return false;
  const Placement placement{
      .after = timeline.tip,
      .needs_anchor = first == timeline.last() + 1 && !matcher_.Trusts(*timeline.tip)};
  ASSIGN_OR_RETURN(const auto segment, Upload(timeline.name, first, last, placement));
  if (segment) {
    progress_.Learn({.name = timeline.name, .tip = segment});
    return segment->last < last;
  }
  if (!checked) {  // Another member may have uploaded the entries since the last check.
    next_check_ = TimePoint::min();
    return true;
  }
  if (member_.clock->Now() >= no_gap_before_) RETURN_IF_ERROR(SkipMissingEntries(timeline));
  return false;
}

Status SegmentUploader::SkipMissingEntries(const TimelineState& timeline) {
  const Index first = timeline.end() + 1;
  const Index applied = history_.applied();
  ASSIGN_OR_RETURN(const std::optional<Index> next, RecentStart(first + 1));
  const GapName gap{.first = first,
                    .last = next ? *next - 1 : applied,
                    .time = std::max(TimestampNow(*member_.clock), timeline.tip->time),
                    .upload = NewUploadId()};
  backuppb::Gap record;
  record.set_reason("the uploading member no longer had these entries in its WAL");
  const Target& target = *member_.target;
  ASSIGN_OR_RETURN(const uint64_t bytes,
                   WriteObject(*target.store, target.keys.Get(), gap.Path(timeline.name),
                               SerializeBounded(record)));
  LOG_WARN("the backup has a gap; taking a new base snapshot", {"timeline", timeline.name},
           {"first-index", gap.first.value()}, {"last-index", gap.last.value()});
  progress_.CountUpload(bytes);
  progress_.CountGap();
  progress_.Learn({.name = timeline.name, .last_missing = gap.last});
  next_check_ = TimePoint::min();  // Lists and reports the gap.
  return absl::OkStatus();
}

StatusOr<std::optional<SegmentName>> SegmentUploader::Upload(const std::string& timeline,
                                                             Index first, Index last,
                                                             const Placement& placement) {
  if (first - 1 != anchored_) {
    ASSIGN_OR_RETURN(anchor_, log_.AnchorAt(first - 1));
    anchored_ = first - 1;
  }
  if (placement.needs_anchor && !anchor_ && first > Index(1)) {
    ASSIGN_OR_RETURN(const std::vector<LogEntry> previous, log_.Read(first - 1, first - 1, 1));
    if (previous.empty()) return std::nullopt;
  }
  last = std::min(last, first + (kMaxSegmentEntries - 1));
  ASSIGN_OR_RETURN(std::vector<LogEntry> read, log_.Read(first, last, schedule_.segment_bytes));
  if (read.empty()) return std::nullopt;
  TrimToLastRequest(&read);
  std::vector<TimedEntry> entries;
  entries.reserve(read.size());
  const ApplySettings settings = ApplySettingsOf(*member_.config);
  for (LogEntry& entry : read) entries.push_back({.entry = std::move(entry), .settings = settings});
  history_.SetTimes(entries);
  for (TimedEntry& timed : entries) timed.time = std::min(timed.time, placement.latest);
  // No time before the first base snapshot of a timeline is restorable.
  if (!placement.starts_timeline) {
    RETURN_IF_ERROR(doubts_.RecordFor(timeline, entries, placement.after));
  }
  Timestamp time = placement.after ? placement.after->time : Timestamp();
  for (TimedEntry& timed : entries) time = timed.time = std::max(timed.time, time);
  entries.front().previous = anchor_;
  const LogEntry& end = entries.back().entry;
  const SegmentName name{.first = first,
                         .last = end.index,
                         .revision = history_.RevisionAt(end.index),
                         .time = entries.back().time,
                         .request = RequestIdOf(end),
                         .upload = NewUploadId()};
  const Target& target = *member_.target;
  matcher_.Trust(name);
  ASSIGN_OR_RETURN(const uint64_t bytes, WriteObject(*target.store, target.keys.Get(),
                                                     name.Path(timeline), EncodeSegment(entries)));
  progress_.CountUpload(bytes);
  keys_.OnUploaded(name.Path(timeline));
  unconfirmed_ = true;
  anchored_ = end.index;
  if (name.request != 0) anchor_ = Anchor::Of(end);
  return name;
}

}  // namespace kvorum::backup
