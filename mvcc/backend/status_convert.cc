#include "mvcc/backend/status_convert.h"

#include <absl/strings/str_replace.h>

#include <atomic>
#include <string>

#include "mvcc/backend/corruption.h"

namespace kvorum::mvcc {

namespace {

using Code = rocksdb::Status::Code;
using SubCode = rocksdb::Status::SubCode;

std::atomic<CorruptionHandler> corruption_handler = nullptr;
thread_local int corruption_handler_bypasses = 0;

constexpr SubCode kAny = SubCode::kMaxSubCode;

struct Meaning {
  Code code;
  SubCode subcode;
  absl::StatusCode ours;
};

// The first match applies. Every RocksDB code is listed, so that none is mapped by accident.
constexpr Meaning kMeanings[] = {
    {Code::kNotFound, kAny, absl::StatusCode::kNotFound},
    {Code::kCorruption, kAny, absl::StatusCode::kDataLoss},
    {Code::kNotSupported, kAny, absl::StatusCode::kInternal},
    {Code::kInvalidArgument, kAny, absl::StatusCode::kInternal},
    {Code::kIOError, SubCode::kNoSpace, absl::StatusCode::kResourceExhausted},
    {Code::kIOError, SubCode::kSpaceLimit, absl::StatusCode::kResourceExhausted},
    {Code::kIOError, SubCode::kPathNotFound, absl::StatusCode::kNotFound},
    {Code::kIOError, kAny, absl::StatusCode::kInternal},
    {Code::kMergeInProgress, kAny, absl::StatusCode::kInternal},
    {Code::kIncomplete, kAny, absl::StatusCode::kUnavailable},
    {Code::kShutdownInProgress, kAny, absl::StatusCode::kUnavailable},
    {Code::kTimedOut, kAny, absl::StatusCode::kUnavailable},
    {Code::kAborted, kAny, absl::StatusCode::kUnavailable},
    {Code::kBusy, kAny, absl::StatusCode::kUnavailable},
    {Code::kExpired, kAny, absl::StatusCode::kInternal},
    {Code::kTryAgain, kAny, absl::StatusCode::kUnavailable},
    {Code::kCompactionTooLarge, kAny, absl::StatusCode::kResourceExhausted},
    {Code::kColumnFamilyDropped, kAny, absl::StatusCode::kInternal},
};

absl::StatusCode MeaningOf(const rocksdb::Status& status, const std::string& text) {
  // For a stalled write, only the message identifies the underlying error.
  if (status.IsIncomplete() && text.find(rocksdb::Status::NoSpace().ToString()) != text.npos) {
    return absl::StatusCode::kResourceExhausted;
  }
  for (const Meaning& meaning : kMeanings) {
    if (meaning.code != status.code()) continue;
    if (meaning.subcode == kAny || meaning.subcode == status.subcode()) return meaning.ours;
  }
  return absl::StatusCode::kInternal;
}

}  // namespace

void SetCorruptionHandler(CorruptionHandler handler) { corruption_handler.store(handler); }

ScopedCorruptionHandlerBypass::ScopedCorruptionHandlerBypass() { ++corruption_handler_bypasses; }
ScopedCorruptionHandlerBypass::~ScopedCorruptionHandlerBypass() { --corruption_handler_bypasses; }

Status FromRocksDb(const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  // RocksDB looks for a missing SST file under LevelDB's extension too, and reports that name.
  const std::string text =
      absl::StrReplaceAll(status.ToString(), {{".ldb: No such file", ".sst: No such file"}});
  const Status converted(MeaningOf(status, text), text);
  const CorruptionHandler handler = corruption_handler.load();
  if (handler != nullptr && corruption_handler_bypasses == 0 && absl::IsDataLoss(converted))
    handler(converted);
  return converted;
}

rocksdb::IOStatus ToRocksDb(const Status& status) {
  if (status.ok()) return rocksdb::IOStatus::OK();
  const std::string text(status.message());
  switch (status.code()) {
    case absl::StatusCode::kNotFound:
      return rocksdb::IOStatus::PathNotFound(text);
    case absl::StatusCode::kResourceExhausted:
      return rocksdb::IOStatus::NoSpace(text);
    default:
      return rocksdb::IOStatus::IOError(text);
  }
}

}  // namespace kvorum::mvcc
