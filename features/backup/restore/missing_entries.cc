#include "features/backup/restore/missing_entries.h"

#include <algorithm>
#include <vector>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/restore/reporting.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kMaxGapRecordBytes = 64 << 10;

// Returns the last index up to which `gaps` cover every entry after `end`.
Index EndOfRecordedGaps(std::vector<GapName> gaps, Index end) {
  std::ranges::sort(gaps, {}, &GapName::first);
  for (const GapName& gap : gaps) {
    if (gap.first <= end + 1) end = std::max(end, gap.last);
  }
  return end;
}

}  // namespace

StatusOr<std::optional<MissingEntries>> FindMissingEntries(ObjectStore& store,
                                                           const std::string& timeline, Index end) {
  // A running cluster may extend the chain meanwhile. It usually uploads a base snapshot after
  // the segments before it, so the base snapshots are listed first.
  ASSIGN_OR_RETURN(const std::vector<BaseName> bases, ListBases(store, timeline));
  ASSIGN_OR_RETURN(const std::optional<SegmentName> segment,
                   SegmentCursor::New(store, timeline, end + 1)->Next());
  if (segment && segment->first <= end + 1) return std::nullopt;
  std::optional<Index> last;
  if (segment) last = segment->first - 1;
  for (const BaseName& base : bases) {
    if (base.index > end) last = std::min(last.value_or(base.index), base.index);
  }
  ASSIGN_OR_RETURN(std::vector<GapName> gaps, ListGaps(store, timeline));
  const Index recorded = EndOfRecordedGaps(std::move(gaps), end);
  if (!last && recorded == end) return std::nullopt;
  return MissingEntries{.first = end + 1,
                        .last = last.value_or(recorded),
                        .recorded = recorded >= last.value_or(recorded),
                        .lost = segment && recorded < last.value_or(recorded),
                        .followed = last.has_value()};
}

StatusOr<std::string> ReadGapReason(const RestoreRequest& request, const GapName& gap) {
  const std::string path = gap.Path(request.timeline);
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadObject(*request.store, *request.keys, path, kMaxGapRecordBytes));
  backuppb::Gap record;
  if (!record.ParseFromString(bytes)) {
    return absl::DataLossError(StrCat(path, " is not a gap record"));
  }
  return record.reason();
}

std::string ExplainMissingEntries(const RestoreRequest& request, const MissingEntries& missing) {
  const std::string entries = StrCat("entries ", missing.first.value(), " to ",
                                     missing.last.value(), " of timeline ", request.timeline);
  if (missing.lost) {
    return StrCat(entries, " are missing and no gap record explains that, so objects were lost");
  }
  if (!missing.recorded) {
    return StrCat(entries, " are only in a base snapshot; their segments have not been uploaded ",
                  "or were deleted");
  }
  StatusOr<std::string> reason = absl::NotFoundError("it was deleted");
  for (const GapName& gap :
       ListGaps(*request.store, request.timeline).value_or(std::vector<GapName>())) {
    if (!reason.ok() && gap.first <= missing.first && missing.first <= gap.last) {
      reason = ReadGapReason(request, gap);
    }
  }
  if (reason.ok()) {
    return StrCat(entries, " were never uploaded (gap record: ", GoQuote(*reason), ")");
  }
  return StrCat(entries, " were never uploaded (unreadable gap record: ", reason.status().message(),
                ")");
}

Status CheckChainIsLast(const RestoreRequest& request, const Chain& chain) {
  ASSIGN_OR_RETURN(const std::optional<MissingEntries> missing,
                   FindMissingEntries(*request.store, request.timeline, chain.last));
  if (!missing) return absl::OkStatus();
  const std::string explanation = ExplainMissingEntries(request, *missing);
  if (!missing->followed) {
    ReportWarning(request, explanation);
    return absl::OkStatus();
  }
  return absl::OutOfRangeError(StrCat("the end of the backup is not restorable: ", explanation,
                                      "; --to-revision ", chain.revision.value(),
                                      " restores the state before them"));
}

}  // namespace kvorum::backup
