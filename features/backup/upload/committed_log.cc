#include "features/backup/upload/committed_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/log/log.h"
#include "wal/decoder.h"
#include "wal/replay.h"
#include "wal/segment.h"

namespace kvorum::backup {
namespace {

// Appends an entry, which overwrites those from its index on.
void AppendToRuns(const LogEntry& entry, std::vector<TermRun>* runs) {
  while (!runs->empty() && runs->back().first >= entry.index) runs->pop_back();
  if (!runs->empty() && runs->back().last + 1 < entry.index) runs->clear();
  if (!runs->empty() && runs->back().term == entry.term) {
    runs->back().last = entry.index;
    return;
  }
  if (!runs->empty()) runs->back().last = entry.index - 1;
  runs->push_back({entry.index, entry.index, entry.term});
}

// A snapshot that does not match the entries came from a leader, and those may be uncommitted.
void ApplySnapshotToRuns(const wal::WalSnapshot& snapshot, std::vector<TermRun>* runs) {
  if (runs->empty() || snapshot.index < runs->front().first) return;
  const auto run = std::ranges::lower_bound(*runs, snapshot.index, {}, &TermRun::last);
  if (run == runs->end() || run->term != snapshot.term) runs->clear();
}

// Only synced entries are read, so a record before them that looks torn is damaged too.
bool IsWalDamage(const Status& status) {
  return absl::IsDataLoss(status) || absl::IsOutOfRange(status);
}

}  // namespace

CommittedLog::CommittedLog(const LocalMember& member, const ApplyHistory& history)
    : env_(*member.env),
      wal_(*member.wal),
      dir_(member.paths.wal),
      history_(history),
      start_(member.start),
      start_term_(member.start_term) {}

StatusOr<std::vector<LogEntry>> CommittedLog::Read(Index first, Index last, uint64_t max_bytes) {
  std::vector<LogEntry> entries;
  for (uint64_t bytes = 0; first <= last && bytes < max_bytes;) {
    ASSIGN_OR_RETURN(const std::optional<TermRun> run, RunFrom(first));
    if (!run || run->first > first) break;
    if (!reader_) reader_.emplace(env_, dir_);
    const Index end = std::min(last, run->last) + 1;
    if (!wal_.Wait(end - 1)) return absl::UnavailableError("the WAL cannot store its last entries");
    auto read = reader_->Read({.first = first, .end = end, .term = run->term}, max_bytes - bytes);
    if (IsWalDamage(read.status())) {
      LOG_ERROR("failed to read the WAL for the backup", {"error", read.status()});
      break;
    }
    if (absl::IsNotFound(read.status())) break;
    RETURN_IF_ERROR(read.status());
    first = read->back().index + 1;
    for (const LogEntry& entry : *read) bytes += LogBytes(entry);
    std::ranges::move(*read, std::back_inserter(entries));
  }
  return entries;
}

StatusOr<std::optional<Index>> CommittedLog::FirstAvailable(Index from) {
  ASSIGN_OR_RETURN(const auto segments, wal::ListSegments(env_, dir_));
  from = std::max({from, segments.front().first_index, Index(1)});
  ASSIGN_OR_RETURN(const std::optional<TermRun> run, RunFrom(from));
  return run ? std::optional(std::max(from, run->first)) : std::nullopt;
}

StatusOr<std::optional<Anchor>> CommittedLog::AnchorAt(Index index) {
  // Only the empty entries of elections lack a request, and each read may scan a WAL segment.
  constexpr int kMaxReads = 8;
  for (int reads = 0; reads < kMaxReads && index > Index(0); ++reads, index = index - 1) {
    ASSIGN_OR_RETURN(const std::vector<LogEntry> entries, Read(index, index, 1));
    if (entries.empty()) break;
    if (RequestIdOf(entries.front()) != 0) return Anchor::Of(entries.front());
  }
  return std::nullopt;
}

StatusOr<std::optional<TermRun>> CommittedLog::RunFrom(Index index) {
  if (index > start_) return history_.RunFrom(index);
  if (!earlier_runs_) {
    auto runs = ScanEarlierRuns();
    if (!runs.ok() && !IsWalDamage(runs.status())) return runs.status();
    if (!runs.ok()) LOG_ERROR("failed to read the WAL for the backup", {"error", runs.status()});
    earlier_runs_ = std::move(runs).value_or(std::vector<TermRun>());
  }
  const auto run = std::ranges::lower_bound(*earlier_runs_, index, {}, &TermRun::last);
  return run == earlier_runs_->end() ? history_.RunFrom(index) : std::optional(*run);
}

// Stops at the start position, so it never reads a record that is being written.
StatusOr<std::vector<TermRun>> CommittedLog::ScanEarlierRuns() {
  ASSIGN_OR_RETURN(const auto names, wal::ListSegments(env_, dir_));
  std::vector<TermRun> runs;
  if (names.front().first_index > start_) return runs;
  ASSIGN_OR_RETURN(const auto segments,
                   wal::OpenSegments(env_, dir_, names, wal::SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, wal::DecoderInputs(segments));
  wal::Decoder decoder(std::move(inputs));
  for (wal::Record record;;) {
    ASSIGN_OR_RETURN(const bool found, decoder.Next(&record));
    if (!found) break;
    if (record.type == wal::RecordType::kSnapshot) {
      ASSIGN_OR_RETURN(const wal::WalSnapshot snapshot, wal::DecodeSnapshot(record.data));
      if (snapshot.index >= start_) break;
      ApplySnapshotToRuns(snapshot, &runs);
    } else if (record.type == wal::RecordType::kEntry) {
      ASSIGN_OR_RETURN(const LogEntry entry, wal::DecodeEntry(record.data));
      AppendToRuns(entry, &runs);
      if (entry.index == start_ && entry.term == start_term_) return runs;
    }
  }
  return std::vector<TermRun>();
}

}  // namespace kvorum::backup
