#include "features/backup/upload/history_matcher.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "base/strings.h"
#include "features/backup/restore/reporting.h"
#include "server/error_text.h"

namespace kvorum::backup {
namespace {

constexpr size_t kMaxTrustedSegments = 512;

}  // namespace

KeyRing KeysForComparison(const Target& target) {
  return {.keys = target.keys.Get().keys, .accept_unencrypted = true};
}

HistoryMatcher::HistoryMatcher(const LocalMember& member, const ApplyHistory& history,
                               CommittedLog& log)
    : member_(member), history_(history), log_(log), started_(TimestampNow(*member.clock)) {}

StatusOr<HistoryMatcher::Match> HistoryMatcher::CompareSegments(
    const std::string& timeline, std::span<const SegmentName> newest) {
  ASSIGN_OR_RETURN(const bool committed, IsCommitted(newest.back().last));
  if (!committed) return Match::kNo;
  Match result = Match::kUnknown;
  const SegmentName* untrusted = nullptr;
  for (const SegmentName& segment : newest) {
    if (segment.request == 0) continue;
    if (Trusts(segment)) {
      result = Match::kYes;
      continue;
    }
    ASSIGN_OR_RETURN(result, CompareName(segment));
    if (result == Match::kNo) return result;
    if (result == Match::kYes) untrusted = &segment;
  }
  // A process that resumes from a VM snapshot repeats its request IDs for other requests.
  if (untrusted != nullptr) {
    ASSIGN_OR_RETURN(const Match contents, CompareContents(timeline, *untrusted));
    if (contents == Match::kNo) return contents;
  }
  if (result == Match::kYes) {
    for (const SegmentName& segment : newest) Trust(segment);
  }
  return result;
}

StatusOr<HistoryMatcher::Match> HistoryMatcher::CompareName(const SegmentName& segment) {
  ASSIGN_OR_RETURN(const auto own, log_.Read(segment.last, segment.last, 1));
  if (!own.empty()) return RequestIdOf(own.front()) == segment.request ? Match::kYes : Match::kNo;
  // Only a clone can have uploaded with this member's ID since this process has known the timeline.
  const bool cloned = segment.upload.member == member_.id && segment.time > started_ &&
                      !trusted_.empty() && segment.time > trusted_.front().time;
  return cloned ? Match::kNo : Match::kUnknown;
}

StatusOr<HistoryMatcher::Match> HistoryMatcher::CompareContents(const std::string& timeline,
                                                                const SegmentName& segment) {
  const Target& target = *member_.target;
  const StatusOr<std::vector<TimedEntry>> theirs =
      ReadSegment(*target.store, KeysForComparison(target), timeline, segment);
  if (IsUnreadableObject(theirs.status())) return Match::kUnknown;
  RETURN_IF_ERROR(theirs.status());
  ASSIGN_OR_RETURN(const Match start, CompareAnchor(segment.first - 1, theirs->front().previous));
  if (start == Match::kNo) return start;
  ASSIGN_OR_RETURN(const auto own,
                   log_.Read(segment.first, segment.last, std::numeric_limits<uint64_t>::max()));
  for (size_t i = 0; i < own.size(); ++i) {
    if (WithoutSecrets(own[i]) != (*theirs)[i].entry) return Match::kNo;
  }
  return own.empty() ? Match::kUnknown : Match::kYes;
}

StatusOr<HistoryMatcher::Match> HistoryMatcher::CompareAnchor(
    Index index, const std::optional<Anchor>& recorded) {
  if (!recorded) return Match::kUnknown;
  ASSIGN_OR_RETURN(const std::optional<Anchor> own, log_.AnchorAt(index));
  if (!own) return Match::kUnknown;
  return own == recorded ? Match::kYes : Match::kNo;
}

StatusOr<HistoryMatcher::Match> HistoryMatcher::CompareBase(const std::string& timeline,
                                                            const BaseName& base) {
  if (trusted_base_ == base) return Match::kYes;
  ASSIGN_OR_RETURN(const bool committed, IsCommitted(base.index));
  if (!committed) return Match::kNo;
  const Target& target = *member_.target;
  const StatusOr<std::optional<Anchor>> anchor =
      ReadBaseAnchor(*target.store, KeysForComparison(target), timeline, base);
  if (!IsUnreadableObject(anchor.status())) RETURN_IF_ERROR(anchor.status());
  ASSIGN_OR_RETURN(const Match match, CompareAnchor(base.index, anchor.value_or(std::nullopt)));
  if (match != Match::kNo) trusted_base_ = base;
  return match;
}

StatusOr<bool> HistoryMatcher::IsCommitted(Index index) {
  if (index <= history_.applied()) return true;
  // After a read index, this member has applied every entry that another could have uploaded.
  const server::Error error = member_.catch_up();
  if (error == server::Error::kOk) return index <= history_.applied();
  if (error == server::Error::kStopped) return absl::CancelledError("the member is stopping");
  return absl::UnavailableError(
      StrCat("comparing the backup with the Raft log: ", server::TextOf(error)));
}

void HistoryMatcher::Trust(const SegmentName& segment) {
  if (Trusts(segment)) return;
  trusted_.push_back(segment);
  if (trusted_.size() > kMaxTrustedSegments) trusted_.pop_front();
}

bool HistoryMatcher::Trusts(const SegmentName& segment) const {
  return std::find(trusted_.rbegin(), trusted_.rend(), segment) != trusted_.rend();
}

}  // namespace kvorum::backup
