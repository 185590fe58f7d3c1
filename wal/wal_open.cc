// Opens an existing WAL for writing. See Wal::Open.

#include <algorithm>
#include <string>

#include "base/files/durable_dirs.h"
#include "base/files/missing_space.h"
#include "wal/decoder.h"
#include "wal/encoder.h"
#include "wal/file_pipeline.h"
#include "wal/replay.h"
#include "wal/segment.h"
#include "wal/segment_tail.h"
#include "wal/wal.h"

namespace kvorum::wal {
namespace {

constexpr uint64_t kLeftToStoreBytes = 2 << 20;

StatusOr<std::vector<Segment>> OpenFrom(Env& env, const std::string& dir, Index start) {
  constexpr std::string_view kSelecting = "openAtIndex failed: [openAtIndex] selectWALFiles failed";
  constexpr std::string_view kOpening = "openAtIndex failed: [openAtIndex] openWALFiles failed";
  auto names = ListSegments(env, dir);
  if (!names.ok()) {
    return WithContext(WithContext(names.status(), "readWALNames failed"), kSelecting);
  }
  auto selected = SelectSegments(*std::move(names), start);
  if (!selected.ok()) return WithContext(selected.status(), kSelecting);
  auto segments = OpenSegments(env, dir, *selected, SegmentAccess::kWriteLocked);
  if (!segments.ok()) return WithContext(segments.status(), kOpening);
  return segments;
}

// Writes the records after the last sync mark again. If their sync has failed in the previous
// process, the kernel may still serve them from pages that it will never write back.
Status RewriteUnprovenRecords(const DecoderInput& segment, const SegmentTail& tail) {
  constexpr uint64_t kChunkBytes = 1 << 20;
  ASSIGN_OR_RETURN(uint64_t offset, FindLastSyncMark(segment, tail));
  for (std::string chunk; offset < tail.valid_bytes; offset += kChunkBytes) {
    chunk.resize(std::min(kChunkBytes, tail.valid_bytes - offset));
    ASSIGN_OR_RETURN(const size_t read, segment.file->ReadAt(offset, chunk));
    chunk.resize(read);
    const Status written = segment.file->WriteAt(offset, chunk);
    // A member must be able to start on a full copy-on-write file system.
    if (!absl::IsResourceExhausted(written)) RETURN_IF_ERROR(written);
  }
  return absl::OkStatus();
}

}  // namespace

StatusOr<Wal::OpenResult> Wal::Open(Env& env, const std::string& dir, const WalSnapshot& start,
                                    const Options& options) {
  ASSIGN_OR_RETURN(auto segments, OpenFrom(env, dir, start.index));
  ASSIGN_OR_RETURN(const auto inputs, DecoderInputs(segments));
  Decoder decoder(inputs);
  ReplayedLog log{.keep_data = options.keep_data};
  const Status read = ReplayRecords(decoder, start, &log);
  if (!read.ok() && !(IsUnexpectedEof(read) && decoder.AtLastInput())) return read;
  const StatusOr<SegmentTail> tail = ReadSegmentTail(inputs.back(), decoder.valid_bytes());
  if (!tail.ok()) return decoder.WithPosition(tail.status(), dir);
  RETURN_IF_ERROR(read);
  // Later sectors of an unsynced write reached the disk before the one with this length word.
  if (tail->has_remains()) return UnexpectedEof(": data follows the last record");
  if (tail->sync_key) RETURN_IF_ERROR(RewriteUnprovenRecords(inputs.back(), *tail));

  std::unique_ptr<Wal> wal(new Wal(env, dir, options));
  wal->metadata_ = std::move(log.metadata_bytes);
  wal->state_ = log.replay.hard_state;
  wal->last_index_ = std::max(log.last_index, start.index);
  wal->encoder_ = std::make_unique<Encoder>(decoder.crc());
  if (options.sync_marks) wal->sync_key_ = tail->sync_key;
  RETURN_IF_ERROR(wal->Adopt(std::move(segments), decoder.valid_bytes()));
  return OpenResult{.wal = std::move(wal), .replay = std::move(log.replay)};
}

Status Wal::Adopt(std::vector<Segment> segments, uint64_t valid_bytes) {
  segments_ = std::move(segments);
  // Only zeros follow the last record. Truncating them frees their space on a full disk.
  ASSIGN_OR_RETURN(const uint64_t old_size, tail().Size());
  if (old_size > valid_bytes) {
    RETURN_IF_ERROR(tail().Truncate(valid_bytes));
  }
  pipeline_->RemoveLeftovers();
  // Preallocates the space again only if some remains for the backend, which is opened next.
  // Otherwise Reserve() allocates smaller amounts as they are needed.
  if (old_size > valid_bytes &&
      CheckFreeSpace(env_, dir_, old_size - valid_bytes + kLeftToStoreBytes).ok()) {
    const Status reserved = tail().Preallocate(old_size);
    if (!absl::IsResourceExhausted(reserved)) RETURN_IF_ERROR(reserved);
  }
  RETURN_IF_ERROR(writer_.Begin(&tail(), valid_bytes));
  // The previous process may have been killed before it synced a write, a cut or even the WAL's
  // creation. The caller treats everything that Open() returns as durable.
  RETURN_IF_ERROR(SyncTail());
  RETURN_IF_ERROR(env_.SyncDir(dir_));
  return env_.SyncDir(ParentDir(dir_));
}

bool IsRepairable(const Status& status) { return IsUnexpectedEof(status); }

}  // namespace kvorum::wal
