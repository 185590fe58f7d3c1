#include "wal/segment_tail.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/record.pb.h"
#include "wal/replay.h"
#include "wal/sync_mark.h"

namespace kvorum::wal {
namespace {

constexpr uint64_t kScanChunkBytes = 256 << 10;
// An upper bound for the frames of sync marks and hard states.
constexpr uint64_t kSmallFrameBytes = 64;
// Bounds the work on a segment whose values look like records.
constexpr int kMaxResyncAttempts = 100;

static_assert(kScanChunkBytes % kFrameWordBytes == 0);
static_assert(kMaxSyncMarkFrameBytes <= kSmallFrameBytes);

// Reads up to `n` bytes at `offset` into `*buffer`, and returns them.
StatusOr<std::string_view> ReadChunk(const DecoderInput& segment, uint64_t offset, uint64_t n,
                                     std::string* buffer) {
  buffer->resize(std::min(n, segment.size - std::min(offset, segment.size)));
  ASSIGN_OR_RETURN(const size_t read, segment.file->ReadAt(offset, *buffer));
  return std::string_view(*buffer).substr(0, read);
}

// Returns the end of the last nonzero byte, or `from` if only zeros follow it.
StatusOr<uint64_t> FindDataEnd(const DecoderInput& segment, uint64_t from) {
  uint64_t end = from;
  std::string buffer;
  for (uint64_t offset = from; offset < segment.size; offset += kScanChunkBytes) {
    ASSIGN_OR_RETURN(const std::string_view chunk,
                     ReadChunk(segment, offset, kScanChunkBytes, &buffer));
    if (chunk.empty()) break;
    // The tail is usually tens of megabytes of zeros, which memcmp skips fastest.
    if (chunk[0] == '\0' && std::memcmp(chunk.data(), chunk.data() + 1, chunk.size() - 1) == 0) {
      continue;
    }
    end = offset + chunk.find_last_not_of('\0') + 1;
  }
  return end;
}

// Returns the first frame boundary in [from, to) for which `matches(bytes, offset)` is true.
// `bytes` begins at the boundary and covers any small frame there.
template <typename Predicate>
StatusOr<std::optional<uint64_t>> FindSmallFrame(const DecoderInput& segment, uint64_t from,
                                                 uint64_t to, Predicate matches) {
  std::string buffer;
  for (uint64_t base = from; base < to; base += kScanChunkBytes) {
    ASSIGN_OR_RETURN(const std::string_view chunk,
                     ReadChunk(segment, base, kScanChunkBytes + kSmallFrameBytes, &buffer));
    const uint64_t end = std::min({kScanChunkBytes, to - base, uint64_t{chunk.size()}});
    for (uint64_t at = 0; at < end; at += kFrameWordBytes) {
      if (matches(chunk.substr(at, kSmallFrameBytes), base + at)) return std::optional(base + at);
    }
  }
  return std::optional<uint64_t>();
}

// Parses the frame at the start of `bytes`. Returns its size if it is a hard state record.
std::optional<uint64_t> ParseStateFrame(std::string_view bytes, walpb::Record* record) {
  if (bytes.size() < kFrameWordBytes) return std::nullopt;
  const FrameSize size = DecodeFrameWord(ReadLittleEndian64(bytes));
  bytes.remove_prefix(kFrameWordBytes);
  const bool is_state = size.record_bytes > 0 && size.record_bytes <= bytes.size() &&
                        size.body_bytes() % kFrameWordBytes == 0 &&
                        ParseMessage(bytes.substr(0, size.record_bytes), record) &&
                        static_cast<RecordType>(record->type()) == RecordType::kState;
  return is_state ? std::optional(kFrameWordBytes + size.body_bytes()) : std::nullopt;
}

// Follows the checksum chain until it ends. Returns the index of an entry above `last_index` that a
// later hard state of `self` commits. Configuration changes do not count, because bootstrap and
// --force-new-cluster write them in one batch with their commit index.
StatusOr<std::optional<Index>> FindCommittedEntry(Decoder& decoder, MemberId self,
                                                  Index last_index) {
  std::optional<Index> first;
  for (Record record;;) {
    const StatusOr<bool> more = decoder.Next(&record);
    if (!more.ok() && !IsUnexpectedEof(more.status()) && !absl::IsDataLoss(more.status())) {
      return more.status();
    }
    if (!more.ok() || !*more) return std::optional<Index>();
    if (record.type == RecordType::kEntry && !first) {
      const StatusOr<LogEntry> entry = DecodeEntry(record.data);
      if (entry.ok() && entry->type == EntryType::kNormal && entry->index > last_index) {
        first = entry->index;
      }
    } else if (record.type == RecordType::kState && first) {
      const StatusOr<HardState> state = DecodeState(record.data);
      if (state.ok() && state->vote == self && state->commit >= *first) return first;
    }
  }
}

}  // namespace

StatusOr<SegmentTail> ReadSegmentTail(const DecoderInput& segment, uint64_t valid_bytes) {
  if (valid_bytes % kFrameWordBytes != 0) {
    return absl::DataLossError("wal: the preceding record has an invalid padding length");
  }
  SegmentTail tail{.valid_bytes = valid_bytes};
  ASSIGN_OR_RETURN(tail.data_bytes, FindDataEnd(segment, valid_bytes));
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view head,
                   ReadChunk(segment, 0, std::min(valid_bytes, kMaxSyncMarkFrameBytes), &buffer));
  tail.sync_key = ParseSyncMark(head);
  if (!tail.sync_key) return tail;

  // A mark at `valid_bytes` itself says nothing about its own bytes, which may be torn.
  const auto is_mark = [key = *tail.sync_key](std::string_view bytes, uint64_t offset) {
    return ParseSyncMark(bytes) == SyncMarkValue(key, offset);
  };
  ASSIGN_OR_RETURN(
      const std::optional<uint64_t> mark,
      FindSmallFrame(segment, valid_bytes + kFrameWordBytes, tail.data_bytes, is_mark));
  if (!mark) return tail;
  return absl::DataLossError(StrCat("wal: unreadable record, although the sync mark at offset ",
                                    *mark, " proves that it had been synced"));
}

StatusOr<uint64_t> FindLastSyncMark(const DecoderInput& segment, const SegmentTail& tail) {
  uint64_t last_mark = 0;
  const auto note_mark = [&](std::string_view bytes, uint64_t offset) {
    if (ParseSyncMark(bytes) == SyncMarkValue(*tail.sync_key, offset)) last_mark = offset;
    return false;
  };
  // Searches a chunk at a time from the end, where the mark usually is.
  for (uint64_t end = tail.valid_bytes; end > 0 && last_mark == 0;) {
    const uint64_t begin = end - std::min(end, kScanChunkBytes);
    RETURN_IF_ERROR(FindSmallFrame(segment, begin, end, note_mark).status());
    end = begin;
  }
  return last_mark;
}

StatusOr<bool> EndsWithoutSyncMarks(const DecoderInput& segment, const SegmentTail& tail,
                                    MemberId self) {
  if (!tail.sync_key) return true;
  ASSIGN_OR_RETURN(const uint64_t last_mark, FindLastSyncMark(segment, tail));
  // The only voter syncs an entry before it commits it, so a writer with marks puts one in between.
  Decoder decoder({segment});
  decoder.Seek(last_mark, 0);
  ASSIGN_OR_RETURN(const std::optional<Index> committed,
                   FindCommittedEntry(decoder, self, Index(0)));
  return committed.has_value();
}

StatusOr<bool> HasLaterHardState(const DecoderInput& segment, const SegmentTail& tail) {
  walpb::Record state;
  const auto is_state = [&state](std::string_view bytes, uint64_t) {
    return ParseStateFrame(bytes, &state).has_value();
  };
  ASSIGN_OR_RETURN(
      const std::optional<uint64_t> offset,
      FindSmallFrame(segment, tail.valid_bytes + kFrameWordBytes, tail.data_bytes, is_state));
  return offset.has_value();
}

Status CheckNoLaterCommit(const DecoderInput& segment, const SegmentTail& tail, MemberId self,
                          Index last_index) {
  uint64_t from = tail.valid_bytes + kFrameWordBytes;
  for (int attempt = 0; attempt < kMaxResyncAttempts; ++attempt) {
    walpb::Record state;
    std::optional<uint64_t> state_bytes;
    const auto is_state = [&](std::string_view bytes, uint64_t) {
      state_bytes = ParseStateFrame(bytes, &state);
      return state_bytes.has_value();
    };
    ASSIGN_OR_RETURN(const std::optional<uint64_t> offset,
                     FindSmallFrame(segment, from, tail.data_bytes, is_state));
    if (!offset) break;
    Decoder decoder({segment});
    decoder.Seek(*offset + *state_bytes, state.crc());
    ASSIGN_OR_RETURN(const std::optional<Index> committed,
                     FindCommittedEntry(decoder, self, last_index));
    if (committed) {
      return absl::DataLossError(
          StrCat("wal: unreadable record, although later records show that this member, the only "
                 "voter, had synced and committed entry ",
                 committed->value()));
    }
    from = decoder.valid_bytes() - decoder.valid_bytes() % kFrameWordBytes;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::wal
