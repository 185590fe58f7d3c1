// Removes a torn tail: see Repair in wal/wal.h. Follows etcd server/storage/wal/repair.go.

#include <string>

#include "base/files/copy_file.h"
#include "base/files/durable_dirs.h"
#include "base/files/missing_space.h"
#include "base/files/unused_path.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "wal/decoder.h"
#include "wal/file_pipeline.h"
#include "wal/segment.h"
#include "wal/segment_tail.h"
#include "wal/wal.h"

namespace kvorum::wal {
namespace {

// Reads every record. Returns OK at a clean end, and otherwise the decoder's error.
Status ReadToEnd(Decoder& decoder) {
  for (Record record;;) {
    ASSIGN_OR_RETURN(const bool more, decoder.Next(&record));
    if (!more) return absl::OkStatus();
  }
}

// Returns a name that does not overwrite the copies from earlier repairs.
StatusOr<std::string> UnusedCopyName(Env& env, const std::string& path) {
  return UnusedPath(env, path + ".broken", ".");
}

// The fallback for a full disk, which must not prevent a start after a power cut: saves only the
// bytes that the repair removes.
Status SaveRemains(Env& env, File& file, const SegmentTail& tail, const std::string& copy) {
  RETURN_IF_ERROR(file.Truncate(tail.data_bytes));  // Frees the preallocated zeros.
  std::string remains(tail.data_bytes - tail.valid_bytes, '\0');
  RETURN_IF_ERROR(file.ReadAt(tail.valid_bytes, remains).status());
  return env.WriteFile(copy, remains);
}

// Returns the path of the copy, which is durable.
StatusOr<std::string> SaveCopy(Env& env, const std::string& path, const DecoderInput& segment,
                               const SegmentTail& tail) {
  const std::string dir = ParentDir(path);
  // The prepared next segment holds no data, and its space is enough for the copy.
  FilePipeline(env, dir, 0).RemoveLeftovers();
  ASSIGN_OR_RETURN(std::string copy, UnusedCopyName(env, path));
  Status saved = CopyFile(env, *segment.file, segment.size, copy);
  if (absl::IsResourceExhausted(saved)) {
    env.RemoveFile(copy).IgnoreError();
    ASSIGN_OR_RETURN(copy, UnusedCopyName(env, StrCat(path, ".from-", tail.valid_bytes)));
    saved = SaveRemains(env, *segment.file, tail, copy);
  }
  if (!saved.ok()) {
    env.RemoveFile(copy).IgnoreError();
    return WithMissingSpace(saved, env, dir, tail.data_bytes - tail.valid_bytes);
  }
  RETURN_IF_ERROR(env.SyncDir(dir));
  return copy;
}

Status RepairSegment(Env& env, const std::string& path, const DecoderInput& segment) {
  Decoder decoder({segment});
  const Status read = ReadToEnd(decoder);
  if (!read.ok() && !IsUnexpectedEof(read)) return read;
  ASSIGN_OR_RETURN(const SegmentTail tail, ReadSegmentTail(segment, decoder.valid_bytes()));
  if (read.ok() && !tail.has_remains()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string copy, SaveCopy(env, path, segment, tail));
  RETURN_IF_ERROR(segment.file->Truncate(tail.valid_bytes));
  RETURN_IF_ERROR(segment.file->Sync());
  LOG_WARN("removed a torn write from the end of the WAL and kept a copy", {"path", path},
           {"offset", tail.valid_bytes}, {"removed-bytes", tail.data_bytes - tail.valid_bytes},
           {"copy", copy});
  return absl::OkStatus();
}

}  // namespace

Status Repair(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(auto names, ListSegments(env, dir));
  names.erase(names.begin(), names.end() - 1);
  const std::string path = JoinPath(dir, names.front().ToString());
  LOG_INFO("repairing", {"path", path});
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, names, SegmentAccess::kWriteLocked));
  ASSIGN_OR_RETURN(const auto inputs, DecoderInputs(segments));
  Status status = RepairSegment(env, path, inputs.front());
  if (status.ok()) {
    LOG_INFO("repaired", {"path", path});
  } else {
    LOG_WARN("failed to repair", {"path", path}, {"error", status});
  }
  return status;
}

StatusOr<Wal::OpenResult> OpenRepairing(Env& env, const std::string& dir, const WalSnapshot& start,
                                        const Options& options) {
  auto result = Wal::Open(env, dir, start, options);
  if (IsRepairable(result.status())) {
    RETURN_IF_ERROR(Repair(env, dir), "failed to repair WAL");
    LOG_INFO("repaired WAL", {"error", result.status()});
    result = Wal::Open(env, dir, start, options);
  }
  if (result.ok()) return result;
  const bool opened = !ToStd(result.status().message()).starts_with("openAtIndex failed");
  return WithContext(result.status(),
                     opened ? "failed to read WAL, cannot be repaired" : "failed to open WAL");
}

}  // namespace kvorum::wal
