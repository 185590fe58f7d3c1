#include "server/backup/restore/latest_timeline.h"

#include <optional>

#include "base/strings.h"
#include "server/backup/catalog/catalog.h"
#include "server/backup/restore/reporting.h"

namespace kvorum::server::backup {
namespace {

StatusOr<std::optional<SegmentName>> TipOf(ObjectStore& store, const std::string& timeline) {
  ASSIGN_OR_RETURN(const auto newest, ListNewestSegments(store, timeline, Index(0), /*limit=*/1));
  return newest.empty() ? std::nullopt : std::optional(newest.back());
}

}  // namespace

Status CheckLatestEndsLast(ObjectStore& store, const std::vector<std::string>& timelines) {
  const std::string& latest = timelines.back();
  ASSIGN_OR_RETURN(const auto end, TipOf(store, latest));
  if (!end) return absl::OkStatus();
  for (const std::string& other : timelines) {
    if (other == latest) continue;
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

}  // namespace kvorum::server::backup
