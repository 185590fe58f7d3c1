#include "features/audit/search.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/time/time.h>

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "base/utf8.h"
#include "features/audit/change_filter.h"
#include "features/audit/destination.h"
#include "features/audit/key_filter.h"
#include "features/audit/lost_records.h"
#include "features/audit/reverse_reader.h"
#include "mvcc/prefix_end.h"

namespace kvorum::audit {
namespace {

using kvorumpb::AuditGap;

constexpr int64_t kMaxChanges = 1000;
constexpr int kMaxGaps = 1000;
constexpr size_t kMaxResponseBytes = 1 << 20;
constexpr std::string_view kExcludedKeys = "excluded keys";
constexpr int64_t kYear9999Micros = 253'370'764'800'000'000;

int64_t MicrosOf(WallTime time) { return time.time_since_epoch() / std::chrono::microseconds(1); }

// Returns 0 if `text` is not a time.
int64_t MicrosOf(std::string_view text) {
  absl::Time time;
  return absl::ParseTime(absl::RFC3339_full, ToAbsl(text), &time, nullptr)
             ? absl::ToUnixMicros(time)
             : 0;
}

// Returns a text that compares with the times of records as the times do.
std::string TimeBound(int64_t unix_micros) {
  return absl::FormatTime(
      "%Y-%m-%dT%H:%M:%E6SZ",
      absl::FromUnixMicros(std::clamp<int64_t>(unix_micros, 0, kYear9999Micros)),
      absl::UTCTimeZone());
}

// The state that a search carries from one response to the next.
struct SearchCursor {
  LogPosition end;       // The end of the next line to visit.
  uint64_t skip = 0;     // The number of changes of that line that were returned already.
  int64_t revision = 0;  // The revision and the time of the oldest record visited, if any.
  std::string time;
  int64_t startup_micros = -1;  // The time and the last revision of the oldest startup gap seen.
  int64_t startup_revision = 0;
  int64_t start_micros = 0;  // The time and the revision of the oldest start record seen.
  int64_t start_revision = 0;

  std::string Encode() const {
    return StrCat(end.file, ":", end.offset, ":", skip, ":", revision, ":", startup_micros, ":",
                  startup_revision, ":", start_micros, ":", start_revision, ":", time);
  }
};

StatusOr<SearchCursor> ParseCursor(const std::string& text) {
  SearchCursor cursor;
  if (text.empty()) return cursor;
  const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits(':', 8));
  const bool valid = parts.size() == 9 && absl::SimpleAtoi(parts[0], &cursor.end.file) &&
                     absl::SimpleAtoi(parts[1], &cursor.end.offset) &&
                     absl::SimpleAtoi(parts[2], &cursor.skip) &&
                     absl::SimpleAtoi(parts[3], &cursor.revision) &&
                     absl::SimpleAtoi(parts[4], &cursor.startup_micros) &&
                     absl::SimpleAtoi(parts[5], &cursor.startup_revision) &&
                     absl::SimpleAtoi(parts[6], &cursor.start_micros) &&
                     absl::SimpleAtoi(parts[7], &cursor.start_revision);
  if (!valid) return absl::InvalidArgumentError("invalid cursor");
  cursor.time = parts.back();
  return cursor;
}

AuditGap GapMessage(std::string_view reason, const Gap& gap) {
  AuditGap message;
  message.set_reason(std::string(reason));
  message.set_from_unix_micros(MicrosOf(gap.from));
  message.set_to_unix_micros(MicrosOf(gap.to));
  message.set_first_revision(gap.first_revision.value());
  message.set_last_revision(gap.last_revision.value());
  return message;
}

// Returns a gap without times that begins at the first revision, and may have no end.
AuditGap GapFromTheStart(std::string_view reason, int64_t last_revision = 0) {
  AuditGap gap;
  gap.set_reason(std::string(reason));
  gap.set_first_revision(1);
  gap.set_last_revision(last_revision);
  return gap;
}

// Builds one response from lines that arrive newest first.
class LogSearch {
 public:
  LogSearch(Env& env, const Options& options, const kvorumpb::AuditSearchRequest& request,
            SearchCursor cursor, kvorumpb::AuditSearchResponse* response)
      : env_(env),
        options_(options),
        request_(request),
        filter_(request),
        limit_(request.limit() > 0 ? std::min(request.limit(), kMaxChanges) : kMaxChanges),
        max_revision_(request.max_revision() > 0 ? request.max_revision() : INT64_MAX),
        since_(TimeBound(request.since_unix_micros())),
        until_(
            TimeBound(request.until_unix_micros() > 0 ? request.until_unix_micros() : INT64_MAX)),
        cursor_(std::move(cursor)),
        response_(*response) {}

  Status Run(const std::function<bool()>& expired) {
    ASSIGN_OR_RETURN(ReverseReader reader, ReverseReader::Open(env_, options_.path, cursor_.end));
    for (bool first = true;; first = false) {
      ASSIGN_OR_RETURN(const std::string_view line, reader.Next());
      const LogPosition start = reader.position();
      const LogPosition end = {.file = start.file, .offset = start.offset + line.size()};
      if (first && cursor_.revision != 0) CheckResumesAt(end);
      if (line.empty()) break;
      cursor_.end = end;
      if (!first && (full() || expired())) return Pause();
      // The newest line may be incomplete because it is being written.
      if (first && request_.cursor().empty() && !line.ends_with('\n')) continue;
      if (!Visit(line, start)) return absl::OkStatus();
      if (cursor_.skip > 0) return Pause();
      if (start.offset > 0) continue;
      ASSIGN_OR_RETURN(const std::optional<LogPosition> loss,
                       FindLossBeforeFile(env_, options_, start.file, line));
      if (loss) AddLossAfter(*loss, kFileLost);
    }
    VisitBeginning();
    return absl::OkStatus();
  }

  // Adds a gap that the writer has determined.
  void AddRecordedGap(AuditGap gap) {
    if (gap.reason() == "crash" || gap.reason() == "restart") {
      // A startup gap is written twice, the second time with its end. If the member stops before
      // that, the end of the next startup gap applies.
      if (std::exchange(cursor_.startup_micros, gap.to_unix_micros()) == gap.to_unix_micros()) {
        return;
      }
      if (gap.last_revision() == 0) gap.set_last_revision(cursor_.startup_revision);
      cursor_.startup_revision = gap.last_revision();
    }
    if (cursor_.revision == 0) cursor_.revision = gap.last_revision();
    AddGap(std::move(gap));
  }

 private:
  Status Pause() {
    response_.set_next_cursor(cursor_.Encode());
    return absl::OkStatus();
  }

  // The file may have been moved or truncated since the previous response.
  void CheckResumesAt(LogPosition end) {
    if (request_.cursor().empty()) return;
    if (end.file == cursor_.end.file && end.offset == cursor_.end.offset) return;
    cursor_.skip = 0;
    AddLossAfter({.file = cursor_.end.file, .offset = 0}, kFileLost);
  }

  // Returns false if this line and all older ones precede the requested revisions. A time never
  // ends the search, because the clock may have been set back before this line.
  bool Visit(std::string_view line, LogPosition start) {
    const uint64_t skip = std::exchange(cursor_.skip, 0);
    if (!IsIntact(line)) {
      if (line != "\n" && !std::exchange(after_gap_, true)) AddLossAfter(start, "damaged");
      return true;
    }
    const std::string_view type = PeekText(line, "type");
    after_gap_ = type == "gap";
    if (after_gap_) VisitGap(line);
    if (!HasCurrentRevision(type)) return true;
    cursor_.revision = PeekNumber(line, "revision");
    cursor_.time = PeekText(line, "time");
    if (type == "start") VisitStart(line);
    if (type == "removal" && cursor_.revision > 1) {
      AuditGap gap = GapFromTheStart("removed member", cursor_.revision);
      gap.set_to_unix_micros(MicrosOf(cursor_.time));
      AddGap(std::move(gap));
    }
    if (type != "change") return true;
    if (cursor_.revision < request_.min_revision()) return false;
    if (cursor_.revision <= max_revision_ && cursor_.time >= since_ && cursor_.time <= until_) {
      AddChanges(line, skip);
    }
    return true;
  }

  // Reports a run of the member that excluded the keys, unless they are still excluded.
  void VisitStart(std::string_view line) {
    AuditGap gap;
    gap.set_reason(std::string(kExcludedKeys));
    gap.set_from_unix_micros(MicrosOf(cursor_.time));
    gap.set_to_unix_micros(std::exchange(cursor_.start_micros, gap.from_unix_micros()));
    gap.set_first_revision(cursor_.revision);
    gap.set_last_revision(std::exchange(cursor_.start_revision, cursor_.revision));
    if (filter_.Overlaps(ExcludedPrefixesOf(line)) &&
        !filter_.Overlaps(options_.exclude_prefixes)) {
      AddGap(std::move(gap));
    }
  }

  void VisitGap(std::string_view line) {
    if (!IsUtf8(line)) return;
    AuditGap gap;
    gap.set_reason(std::string(PeekText(line, "reason")));
    gap.set_from_unix_micros(MicrosOf(PeekText(line, "from")));
    gap.set_to_unix_micros(MicrosOf(PeekText(line, "to")));
    gap.set_first_revision(PeekNumber(line, "first_revision"));
    gap.set_last_revision(PeekNumber(line, "last_revision"));
    AddRecordedGap(std::move(gap));
  }

  // Reports the revisions before the oldest record as a gap. Each member's log begins at a
  // different revision, so a client would otherwise take the union of the logs as complete.
  // Without a record, the end is unknown: the files were removed, or could never be written.
  void VisitBeginning() {
    if (cursor_.revision == 1 || (!cursor_.time.empty() && cursor_.time < since_)) return;
    AddGap(GapFromTheStart("before the log", cursor_.revision));
  }

  // Leaves `cursor_.skip` positive if the response has no capacity for all changes of the line.
  void AddChanges(std::string_view line, uint64_t skip) {
    const ChangeFilter::Selection selection = filter_.Select(line);
    for (uint64_t i = skip; i < selection.operations.size(); ++i) {
      if (i > skip && full()) {
        cursor_.skip = i;
        return;
      }
      kvorumpb::AuditChange& change = *response_.add_changes();
      change = selection.client;
      change.MergeFrom(selection.operations[i]);
      change.set_revision(cursor_.revision);
      change.set_time_unix_micros(MicrosOf(cursor_.time));
      bytes_ += change.ByteSizeLong();
    }
  }

  // Adds a gap from the last record before `position` to the oldest record visited.
  void AddLossAfter(LogPosition position, std::string_view reason) {
    Gap lost = GapAfterLastRecord(env_, options_.path, position);
    lost.to = WallTime();
    AuditGap gap = GapMessage(reason, lost);
    gap.set_to_unix_micros(MicrosOf(cursor_.time));
    if (cursor_.revision != 0) {
      gap.set_last_revision(std::max(cursor_.revision, gap.first_revision()));
    }
    AddGap(std::move(gap));
  }

  void AddGap(AuditGap gap) {
    const auto precedes = [](int64_t end, int64_t begin) { return end != 0 && end < begin; };
    // The clock was set back during the gap.
    if (const int64_t to = gap.to_unix_micros(); precedes(to, gap.from_unix_micros())) {
      gap.set_to_unix_micros(gap.from_unix_micros());
      gap.set_from_unix_micros(to);
    }
    if (gap.first_revision() > max_revision_ ||
        precedes(gap.last_revision(), request_.min_revision()) ||
        precedes(gap.to_unix_micros(), request_.since_unix_micros()) ||
        precedes(request_.until_unix_micros(), gap.from_unix_micros())) {
      return;
    }
    bytes_ += gap.ByteSizeLong();
    *response_.add_gaps() = std::move(gap);
  }

  bool full() const {
    return response_.changes_size() >= limit_ || response_.gaps_size() >= kMaxGaps ||
           bytes_ >= kMaxResponseBytes;
  }

  Env& env_;
  const Options& options_;
  const kvorumpb::AuditSearchRequest& request_;
  const ChangeFilter filter_;
  const int64_t limit_;
  const int64_t max_revision_;
  const std::string since_;
  const std::string until_;
  SearchCursor cursor_;
  kvorumpb::AuditSearchResponse& response_;
  size_t bytes_ = 0;
  bool after_gap_ = false;  // Set if the previous line was a gap or has caused one.
};

void ReportExclusions(const Options& options, const kvorumpb::AuditSearchRequest& request,
                      kvorumpb::AuditSearchResponse* response) {
  const std::string& key = request.key();
  response->set_excluded(IsExcluded(options, key, request.prefix() ? mvcc::PrefixEnd(key) : ""));
  if (response->excluded() || !request.prefix() || !request.cursor().empty()) return;
  if (ChangeFilter(request).Overlaps(options.exclude_prefixes)) {
    *response->add_gaps() = GapFromTheStart(kExcludedKeys);
  }
}

}  // namespace

Status SearchLog(Env& env, const Options& options, const Gaps& unwritten,
                 const kvorumpb::AuditSearchRequest& request, const std::function<bool()>& expired,
                 kvorumpb::AuditSearchResponse* response) {
  ASSIGN_OR_RETURN(SearchCursor cursor, ParseCursor(request.cursor()));
  if (AuditStreamOf(options.path)) {
    *response->add_gaps() = GapFromTheStart("output stream");
    return absl::OkStatus();
  }
  ReportExclusions(options, request, response);
  LogSearch search(env, options, request, std::move(cursor), response);
  for (const auto& [reason, gap] : unwritten) search.AddRecordedGap(GapMessage(reason, gap));
  return search.Run(expired);
}

}  // namespace kvorum::audit
