#include "wal/log_reader.h"

#include <absl/strings/str_format.h>

#include <utility>

#include "wal/replay.h"

namespace kvorum::wal {

LogReader::LogReader(Env& env, std::string dir) : env_(env), dir_(std::move(dir)) {}

LogReader::~LogReader() = default;

void LogReader::Close() {
  decoder_.reset();
  ahead_.reset();
  behind_.reset();
  segment_ = {};
}

StatusOr<std::vector<LogEntry>> LogReader::Read(const Range& range, uint64_t max_bytes) {
  StatusOr<std::vector<LogEntry>> entries = absl::NotFoundError("");
  if (decoder_ != nullptr && range.first == next_) entries = ReadOn(range, max_bytes);
  // If reading from the cursor fails for any reason, looks the segment up by name.
  if (!entries.ok()) entries = ReadFresh(range, max_bytes);
  if (entries.ok()) {
    next_ = entries->back().index + 1;
  } else {
    if (decoder_ != nullptr) entries = decoder_->WithPosition(entries.status(), dir_);
    Close();
  }
  return entries;
}

StatusOr<std::vector<LogEntry>> LogReader::ReadFresh(const Range& range, uint64_t max_bytes) {
  Close();
  RETURN_IF_ERROR(Seek(range.first));
  return ReadOn(range, max_bytes);
}

// Every segment created after a committed entry has a higher first index. The entry is therefore in
// the last segment whose first index is not higher.
Status LogReader::Seek(Index first) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env_.List(dir_));
  std::optional<SegmentName> last;  // `names` is sorted.
  for (const std::string& text : names) {
    const auto name = SegmentName::Parse(text);
    if (name && name->first_index <= first) last = name;
  }
  if (!last) return absl::NotFoundError("wal: the requested index precedes the oldest segment");
  ASSIGN_OR_RETURN(auto segments, OpenSegments(env_, dir_, {*last}, SegmentAccess::kRead));
  segment_ = std::move(segments.front());
  decoder_ = std::make_unique<Decoder>(
      std::vector<DecoderInput>{{.name = last->ToString(), .file = segment_.file.get()}});
  return absl::OkStatus();
}

StatusOr<std::vector<LogEntry>> LogReader::ReadOn(const Range& range, uint64_t max_bytes) {
  // The read-ahead buffer may predate the write of the requested entries.
  RETURN_IF_ERROR(Refresh());
  std::vector<LogEntry> entries;
  uint64_t bytes = 0;
  for (Index wanted = range.first; wanted < range.end;) {
    if (!ahead_) {
      StatusOr<Stored> next = NextEntry();
      if (!next.ok() && entries.empty()) return next.status();
      if (!next.ok()) {
        Close();  // The entries so far are valid. The next read will report the error.
        break;
      }
      ahead_ = *std::move(next);
    }
    if (ahead_->entry.index != wanted || ahead_->entry.term != range.term) {
      ahead_.reset();  // The entry was overwritten later, or precedes the range.
      continue;
    }
    if (!entries.empty() && bytes + ahead_->bytes > max_bytes) break;
    bytes += ahead_->bytes;
    entries.push_back(std::exchange(ahead_, std::nullopt)->entry);
    ++wanted;
  }
  return entries;
}

StatusOr<LogReader::Stored> LogReader::NextEntry() {
  for (Record record;;) {
    ASSIGN_OR_RETURN(const bool found, decoder_->Next(&record));
    if (!found) {
      RETURN_IF_ERROR(PassEnd());
    } else if (record.type == RecordType::kEntry) {
      Stored stored{.entry = {}, .bytes = record.data.size()};
      ASSIGN_OR_RETURN(stored.entry, DecodeEntry(record.data));
      return stored;
    }
  }
}

Status LogReader::PassEnd() {
  if (behind_) {
    ASSIGN_OR_RETURN(const uint64_t size, behind_->file->Size());
    decoder_->Continue(
        {.name = behind_->name.ToString(), .file = behind_->file.get(), .size = size});
    segment_ = *std::exchange(behind_, std::nullopt);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(behind_, OpenAfter(segment_.name.seq));
  // The segment was complete before its successor was named, but may have grown since it was read.
  return Refresh();
}

StatusOr<Segment> LogReader::OpenAfter(uint64_t seq) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env_.List(dir_));
  for (const std::string& text : names) {
    const auto name = SegmentName::Parse(text);
    if (!name || name->seq != seq + 1) continue;
    ASSIGN_OR_RETURN(auto segments, OpenSegments(env_, dir_, {*name}, SegmentAccess::kRead));
    return std::move(segments.front());
  }
  return absl::NotFoundError(
      absl::StrFormat("wal: the requested entry is not in any segment after segment %d", seq));
}

Status LogReader::Refresh() {
  ASSIGN_OR_RETURN(const uint64_t size, segment_.file->Size());
  decoder_->Refresh(size);
  return absl::OkStatus();
}

}  // namespace kvorum::wal
