#include "features/backup/restore/latest_timeline.h"

#include <optional>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/restore/reporting.h"

namespace kvorum::backup {
namespace {

StatusOr<std::optional<SegmentName>> TipOf(ObjectStore& store, const std::string& timeline) {
  ASSIGN_OR_RETURN(const auto newest, ListNewestSegments(store, timeline, Index(0), /*limit=*/1));
  return newest.empty() ? std::nullopt : std::optional(newest.back());
}

// Fails if the cluster of `other` has seen `latest` begin, unless `latest` has long outlived that.
Status CheckNotShared(ObjectStore& store, const std::string& other, const std::string& latest,
                      Timestamp end) {
  ASSIGN_OR_RETURN(const std::vector<NoticeName> notices, ListNotices(store, other));
  for (const NoticeName& notice : notices) {
    if (notice.kind != NoticeName::Kind::kShared || notice.other != latest) continue;
    if (end > notice.time + std::chrono::hours(24)) continue;
    return absl::FailedPreconditionError(
        StrCat("'latest' is ambiguous: timeline ", latest, " began last, but the cluster of ",
               "timeline ", other, " was still running at ", TimestampText(notice.time),
               "; name the timeline instead"));
  }
  return absl::OkStatus();
}

}  // namespace

Status CheckLatestEndsLast(ObjectStore& store, const std::vector<std::string>& timelines) {
  const std::string& latest = timelines.back();
  ASSIGN_OR_RETURN(const auto end, TipOf(store, latest));
  if (!end) return absl::OkStatus();
  for (const std::string& other : timelines) {
    if (other == latest) continue;
    RETURN_IF_ERROR(CheckNotShared(store, other, latest, end->time));
    ASSIGN_OR_RETURN(const auto tip, TipOf(store, other));
    if (!tip || tip->time <= end->time) continue;
    // Two members of one cluster may have started a timeline each.
    if (tip->request != 0 && tip->request == end->request) continue;
    return absl::FailedPreconditionError(
        StrCat("'latest' is ambiguous: timeline ", latest, " began last and ends at ",
               TimestampText(end->time), ", but timeline ", other, " continues until ",
               TimestampText(tip->time), "; name the timeline instead"));
  }
  return absl::OkStatus();
}

Status WarnIfForked(const RestoreRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<std::string> timelines, ListTimelines(*request.store));
  for (const std::string& later : timelines) {
    if (later <= request.timeline) continue;
    ASSIGN_OR_RETURN(const std::vector<NoticeName> notices, ListNotices(*request.store, later));
    for (const NoticeName& notice : notices) {
      if (notice.kind != NoticeName::Kind::kForked || notice.other != request.timeline) continue;
      ReportWarning(request, StrCat("timeline ", request.timeline, " may end with the writes of a ",
                                    "clone or a reverted cluster; a cluster that lacked them has ",
                                    "continued in timeline ", later));
      break;
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::backup
