#pragma once
// Replays WAL records in order to rebuild the Raft log and hard state. All input comes from the
// decoder.
//
// Follows ReadAll in etcd server/storage/wal/wal.go.

#include <string>
#include <vector>

#include "base/status.h"
#include "wal/decoder.h"
#include "wal/wal.h"

namespace kvorum::wal {

// A Replay, plus the state that the Wal needs to continue writing.
struct ReplayedLog {
  KeepData keep_data;  // Set by the caller.
  Replay replay;
  std::string metadata_bytes;
  Index last_index;
  // The term at the start index, according to the records read so far, or 0 if unknown.
  Term start_term;
};

// Replays all records to the end of the last segment. On error, `*log` holds the result of the
// earlier records, for callers that tolerate a torn tail. Returns DataLoss for a gap in the
// entries, inconsistent metadata, a snapshot record that contradicts `start`, or an unknown record
// type.
Status ReplayRecords(Decoder& decoder, const WalSnapshot& start, ReplayedLog* log);

// Reads to the end of the last segment and returns the records that ValidSnapshotEntries()
// describes. Only the last segment may end in a torn record.
StatusOr<std::vector<WalSnapshot>> ReadSnapshotRecords(Decoder& decoder);

// These decode a record's data, and return DataLoss if it is invalid.
StatusOr<LogEntry> DecodeEntry(std::string_view data);
StatusOr<HardState> DecodeState(std::string_view data);
StatusOr<WalSnapshot> DecodeSnapshot(std::string_view data);
StatusOr<Metadata> DecodeMetadata(std::string_view data);

}  // namespace kvorum::wal
