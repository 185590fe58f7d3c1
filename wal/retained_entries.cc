#include "wal/retained_entries.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "wal/decoder.h"
#include "wal/replay.h"
#include "wal/segment.h"

namespace kvorum::wal {
namespace {

using TermRanges = std::vector<LogReader::Range>;

constexpr uint64_t kRetainedBatchBytes = 1 << 20;

void DropFrom(Index first, TermRanges* ranges) {
  while (!ranges->empty() && ranges->back().first >= first) ranges->pop_back();
  if (!ranges->empty()) ranges->back().end = std::min(ranges->back().end, first);
}

// Returns the indexes and terms of the entries that were not overwritten. There may be gaps.
StatusOr<TermRanges> ScanTerms(Env& env, const std::string& dir,
                               const std::vector<SegmentName>& names) {
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, names, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, DecoderInputs(segments));
  Decoder decoder(std::move(inputs));
  TermRanges ranges;
  for (Record record;;) {
    const StatusOr<bool> more = decoder.Next(&record);
    if (!more.ok() && !IsUnexpectedEof(more.status())) {
      return decoder.WithPosition(more.status(), dir);
    }
    if (!more.ok() || !*more) return ranges;
    if (record.type != RecordType::kEntry) continue;
    ASSIGN_OR_RETURN(const LogEntry entry, DecodeEntry(record.data));
    DropFrom(entry.index, &ranges);
    if (ranges.empty() || ranges.back().end != entry.index || ranges.back().term != entry.term) {
      ranges.push_back({.first = entry.index, .end = entry.index, .term = entry.term});
    }
    ranges.back().end = entry.index + 1;
  }
}

std::optional<Term> TermOfEntry(const TermRanges& ranges, Index index) {
  for (const LogReader::Range& range : ranges) {
    if (range.first <= index && index < range.end) return range.term;
  }
  return std::nullopt;
}

// Checks that applying the entries up to `snapshot` results in the snapshot's state.
Status CheckLeadsTo(const TermRanges& ranges, const WalSnapshot& snapshot) {
  // No leader has term 1. `snapshot restore` writes such a record, with data that no entry holds.
  if (snapshot.term <= Term(1)) {
    return absl::NotFoundError(
        StrCat("the state at entry ", snapshot.index.value(), " was restored from a snapshot"));
  }
  // Without a match, the entries are either missing or were never committed.
  if (TermOfEntry(ranges, snapshot.index) == snapshot.term) return absl::OkStatus();
  return absl::NotFoundError(StrCat("the member received the state at entry ",
                                    snapshot.index.value(),
                                    " as a snapshot from the leader, instead of the entries"));
}

}  // namespace

StatusOr<RetainedEntries> FindRetainedEntries(Env& env, const std::string& dir,
                                              std::span<const WalSnapshot> snapshots, Index index,
                                              Term term) {
  ASSIGN_OR_RETURN(const std::vector<SegmentName> all, ListSegments(env, dir));
  const StatusOr<std::vector<SegmentName>> names = SelectSegments(all, index);
  if (absl::IsNotFound(names.status())) {
    return absl::NotFoundError(
        StrCat("the segments before entry ", all.front().first_index.value(), " have been purged"));
  }
  RETURN_IF_ERROR(names.status());
  ASSIGN_OR_RETURN(TermRanges ranges, ScanTerms(env, dir, *names));
  std::optional<Term> known = TermOfEntry(ranges, index);
  for (const WalSnapshot& snapshot : snapshots) {
    if (snapshot.index == index) known = snapshot.term;
    if (snapshot.index > index) RETURN_IF_ERROR(CheckLeadsTo(ranges, snapshot));
  }
  if (!known || (term != Term(0) && term != *known)) {
    return absl::NotFoundError(
        StrCat("its segments have no entry ", index.value(), " of term ", term.value()));
  }

  DropFrom(FurthestSnapshot(snapshots).index + 1, &ranges);
  Index next = index + 1;
  std::erase_if(ranges, [next](const LogReader::Range& range) { return range.end <= next; });
  for (LogReader::Range& range : ranges) {
    if (range.first > next) {
      return absl::NotFoundError(StrCat("its segments have no entry ", next.value()));
    }
    range.first = std::exchange(next, range.end);
  }
  return RetainedEntries{.after = {.index = index, .term = *known}, .ranges = std::move(ranges)};
}

Status ReadRetainedEntries(Env& env, const std::string& dir, const RetainedEntries& entries,
                           const std::function<Status(std::span<const LogEntry>)>& visit) {
  LogReader reader(env, dir);
  for (LogReader::Range range : entries.ranges) {
    while (range.first < range.end) {
      ASSIGN_OR_RETURN(const std::vector<LogEntry> batch, reader.Read(range, kRetainedBatchBytes));
      RETURN_IF_ERROR(visit(batch));
      range.first = batch.back().index + 1;
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::wal
