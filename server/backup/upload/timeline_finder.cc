#include "server/backup/upload/timeline_finder.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/backup/catalog/catalog.h"
#include "server/error_text.h"

namespace kvorum::server::backup {
namespace {

constexpr char kTimelineFile[] = "BACKUP";
// In that file, this means that the member must start a timeline.
constexpr char kStartNewTimeline[] = "new";
constexpr size_t kListedSegments = 64;

// Returns false after a failure, which must not stop the backup of a member whose disk is full.
bool SaveTimeline(Env& env, const DataPaths& paths, const std::string& text) {
  const std::string path = JoinPath(paths.member, kTimelineFile);
  Status status = env.WriteFile(path + ".tmp", text);
  if (status.ok()) status = env.Rename(path + ".tmp", path);
  if (status.ok()) status = env.SyncDir(paths.member);
  if (!status.ok()) LOG_WARN("failed to record the timeline of the backup", {"error", status});
  return status.ok();
}

}  // namespace

void LeaveTimeline(Env& env, const DataPaths& paths, bool has_backup) {
  if (has_backup || env.Exists(JoinPath(paths.member, kTimelineFile))) {
    SaveTimeline(env, paths, kStartNewTimeline);
  }
}

StatusOr<std::optional<TimelineFinder::Found>> TimelineFinder::Find(Index known, bool verify) {
  if (!remembered_) RETURN_IF_ERROR(Load());
  ObjectStore& store = *member_.target->store;
  ASSIGN_OR_RETURN(const std::vector<std::string> timelines, ListTimelines(store));
  newest_listed_ = timelines.empty() ? "" : timelines.back();
  undecided_ = false;
  if (forked()) return std::nullopt;
  for (auto name = timelines.rbegin(); name != timelines.rend() && *name >= *remembered_; ++name) {
    if (rejected_.contains(*name)) continue;
    const bool remembered = *name == remembered_;
    ASSIGN_OR_RETURN(auto newest, ListNewestSegments(store, *name, remembered ? known : Index(0),
                                                     kListedSegments));
    if (newest.empty()) continue;  // The timeline is new, or its newest segments were deleted.
    if (verify || *name != matched_) {
      ASSIGN_OR_RETURN(const Match match, Compare(newest));
      if (match == Match::kNo) rejected_.insert(*name);
      if (match == Match::kUnknown && !remembered) undecided_ = true;
      if (match == Match::kNo || (match == Match::kUnknown && !remembered)) continue;
    }
    matched_ = *name;
    return Found{*name, std::move(newest)};
  }
  return std::nullopt;
}

StatusOr<TimelineFinder::Match> TimelineFinder::Compare(const std::vector<SegmentName>& newest) {
  // Only committed entries are uploaded, so after a read index this member has applied them all.
  if (newest.back().last > history_.applied()) RETURN_IF_ERROR(CatchUp());
  if (newest.back().last > history_.applied()) return Match::kNo;
  const auto anchor = std::find_if(newest.rbegin(), newest.rend(),
                                   [](const SegmentName& name) { return name.request != 0; });
  if (anchor == newest.rend()) return Match::kUnknown;
  ASSIGN_OR_RETURN(const auto own, log_.Read(anchor->last, anchor->last, 1));
  if (own.empty()) return Match::kUnknown;
  return RequestIdOf(own.front()) == anchor->request ? Match::kYes : Match::kNo;
}

Status TimelineFinder::CatchUp() {
  const Error error = member_.catch_up();
  if (error == Error::kOk) return absl::OkStatus();
  if (error == Error::kStopped) return absl::CancelledError("the member is stopping");
  return absl::UnavailableError(StrCat("comparing the backup with the Raft log: ", TextOf(error)));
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
  remembered_ = matched_ = timeline;
  unsaved_ = !SaveTimeline(*member_.env, member_.paths, timeline);
}

Status TimelineFinder::Load() {
  if (member_.forked) {
    remembered_ = kStartNewTimeline;
    return absl::OkStatus();
  }
  const StatusOr<std::string> text =
      member_.env->ReadFile(JoinPath(member_.paths.member, kTimelineFile));
  if (!text.ok() && !absl::IsNotFound(text.status())) return text.status();
  remembered_ = text.ok() && (*text == kStartNewTimeline || TimelineStart(*text)) ? *text : "";
  return absl::OkStatus();
}

}  // namespace kvorum::server::backup
