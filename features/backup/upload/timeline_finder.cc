#include "features/backup/upload/timeline_finder.h"

#include <algorithm>
#include <utility>

#include "features/backup/catalog/catalog.h"
#include "features/backup/upload/files.h"

namespace kvorum::backup {
namespace {

// In kTimelineFile, this means that the member must start a timeline.
constexpr char kStartNewTimeline[] = "new";
constexpr size_t kListedSegments = 64;

// REQUIRES: found.newest has all segments that end at or after `known`.
bool HasLostSegments(const TimelineFinder::Found& found, Index known) {
  Index end = std::max({known - 1, found.base ? found.base->index : Index(0),
                        found.gaps.empty() ? Index(0) : found.gaps.back().last});
  std::vector<SegmentName> segments = found.newest;
  std::ranges::sort(segments, {}, &SegmentName::first);
  for (const SegmentName& segment : segments) {
    if (segment.first > end + 1) return true;
    end = std::max(end, segment.last);
  }
  return false;
}

std::optional<std::string> ParseTimelineFile(const std::string& text) {
  if (text.empty() || text == kStartNewTimeline || TimelineStart(text)) return text;
  return std::nullopt;
}

}  // namespace

bool LeaveTimeline(Env& env, const server::DataPaths& paths, bool has_backup) {
  server::StateFile file(env, paths.member, kTimelineFile);
  return !(has_backup || file.Exists()) || file.TryWrite(kStartNewTimeline);
}

TimelineFinder::TimelineFinder(const LocalMember& member, HistoryMatcher& matcher)
    : member_(member), matcher_(matcher), file_(*member.env, member.paths.member, kTimelineFile) {}

StatusOr<std::optional<TimelineFinder::Found>> TimelineFinder::Find(
    Index known, const Handover::Timelines& of_peers) {
  using Kind = NoticeName::Kind;
  RETURN_IF_ERROR(Load());
  ObjectStore& store = *member_.target->store;
  ASSIGN_OR_RETURN(const std::vector<std::string> timelines, ListTimelines(store, matched_));
  newest_listed_ = timelines.empty() ? "" : timelines.back();
  undecided_.clear();
  notice_.reset();
  if (forked()) return std::nullopt;
  // Older timelines count only if the remembered one has vanished, as when a mount has returned.
  for (auto name = timelines.rbegin(); name != timelines.rend(); ++name) {
    const bool remembered = *name == remembered_;
    Match match = Match::kNo;
    std::vector<SegmentName> newest;
    if (!rejected_.contains(*name)) {
      ASSIGN_OR_RETURN(
          newest, ListNewestSegments(store, *name, remembered ? known : Index(0), kListedSegments));
      if (newest.empty()) continue;  // The timeline is new, or its newest segments were deleted.
      ASSIGN_OR_RETURN(match, Compare(*name, newest));
    }
    if (match == Match::kNo && remembered) {
      notice_ = {.kind = Kind::kForked, .other = *name};
      return std::nullopt;
    }
    if (match == Match::kNo) {
      if (!notice_) notice_ = {.kind = Kind::kShared, .other = *name};
    } else if (match == Match::kYes || remembered || of_peers.contains(*name)) {
      matched_ = *name;
      ASSIGN_OR_RETURN(Found found, Describe(*name, std::move(newest)));
      found.broken = remembered && known > Index(0) && found.newest.size() < kListedSegments &&
                     HasLostSegments(found, known);
      RecallSharing(found);
      return found;
    } else {
      undecided_.insert(*name);
    }
  }
  notice_.reset();
  if (!remembered_->empty()) notice_ = {.kind = Kind::kVanished, .other = *remembered_};
  return std::nullopt;
}

StatusOr<TimelineFinder::Match> TimelineFinder::Compare(const std::string& timeline,
                                                        const std::vector<SegmentName>& newest) {
  if (timeline == matched_) return Match::kYes;
  ASSIGN_OR_RETURN(const Match match, matcher_.CompareSegments(timeline, newest));
  if (match == Match::kNo) Reject(timeline);
  if (match != Match::kYes || timeline <= *remembered_) return match;
  ASSIGN_OR_RETURN(const bool avoided, WasStartedToAvoidUs(timeline, newest.back().last));
  return avoided ? Match::kNo : Match::kYes;
}

StatusOr<bool> TimelineFinder::WasStartedToAvoidUs(const std::string& timeline, Index last) {
  if (remembered_->empty() || rejected_.contains(*remembered_)) return false;
  ObjectStore& store = *member_.target->store;
  ASSIGN_OR_RETURN(const std::vector<NoticeName> notices, ListNotices(store, timeline));
  const auto has_left = [this](const NoticeName& notice) {
    return notice.kind == NoticeName::Kind::kForked && notice.other == remembered_;
  };
  if (std::ranges::none_of(notices, has_left)) return false;
  ASSIGN_OR_RETURN(const auto later, ListNewestSegments(store, *remembered_, last + 1, 1));
  if (later.empty()) return false;
  ASSIGN_OR_RETURN(const Match match, matcher_.CompareSegments(*remembered_, later));
  return match == Match::kYes;
}

void TimelineFinder::RecallSharing(const Found& found) {
  for (const NoticeName& notice : found.notices) {
    if (notice_ || notice.kind != NoticeName::Kind::kShared) continue;
    if (undecided_.contains(notice.other)) notice_ = {.kind = notice.kind, .other = notice.other};
  }
}

StatusOr<TimelineFinder::Found> TimelineFinder::Describe(const std::string& timeline,
                                                         std::vector<SegmentName> newest) {
  ObjectStore& store = *member_.target->store;
  Found found{.timeline = timeline, .newest = std::move(newest)};
  ASSIGN_OR_RETURN(const std::vector<BaseName> bases, ListBases(store, timeline));
  if (!bases.empty()) found.base = bases.back();
  ASSIGN_OR_RETURN(found.gaps, ListGaps(store, timeline));
  ASSIGN_OR_RETURN(found.notices, ListNotices(store, timeline));
  return found;
}

StatusOr<bool> TimelineFinder::Confirm(const Found& found) {
  ASSIGN_OR_RETURN(Match match, matcher_.CompareSegments(found.timeline, found.newest));
  if (match != Match::kNo && found.base) {
    ASSIGN_OR_RETURN(match, matcher_.CompareBase(found.timeline, *found.base));
  }
  bool own = match != Match::kNo;
  if (own && !found.gaps.empty()) {
    ASSIGN_OR_RETURN(own, matcher_.IsCommitted(found.gaps.back().last));
  }
  if (!own) Reject(found.timeline);
  return own;
}

std::string TimelineFinder::NewName(uint32_t random) const {
  Timestamp start = TimestampNow(*member_.clock);
  for (const std::string& other : {newest_listed_, remembered_.value_or("")}) {
    const std::optional<Timestamp> earlier = TimelineStart(other);
    if (earlier) start = std::max<Timestamp>(start, *earlier + std::chrono::seconds(1));
  }
  return NewTimelineName(start, random);
}

bool TimelineFinder::forked() const { return remembered_ == kStartNewTimeline; }

void TimelineFinder::Remember(const std::string& timeline) {
  if (remembered_ == timeline && !unsaved_) return;
  matched_ = timeline;
  Inherit(timeline);
}

void TimelineFinder::Inherit(const std::string& timeline) {
  remembered_ = timeline;
  unsaved_ = !file_.TryWrite(timeline);
}

Status TimelineFinder::Load() {
  if (remembered_) return absl::OkStatus();
  if (member_.forked) {
    remembered_ = kStartNewTimeline;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const auto saved, file_.Read(ParseTimelineFile));
  remembered_ = saved.value_or("");
  return absl::OkStatus();
}

}  // namespace kvorum::backup
