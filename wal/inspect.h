#pragma once
// Inspect verifies a whole WAL without locking or modifying it.
//
// Startup calls it before the first write, so that a corrupt WAL is left exactly as it was found.
// Unlike ReadLog(), it must not run concurrently with a writer, whose new records would look like
// data after a gap.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "wal/wal.h"

namespace kvorum::wal {

// The remains of an interrupted write, which Repair() removes.
struct TornTail {
  std::string path;
  uint64_t offset = 0;
};

struct Inspection {
  WalSnapshot start;         // The valid snapshot record with the highest index.
  Replay replay;             // The contents after `start`.
  std::string last_segment;  // The path of the last segment.
  uint64_t end_offset = 0;   // The end of the last readable record in `last_segment`.
  std::optional<TornTail> torn_tail;
  std::vector<WalSnapshot> snapshots;  // All valid snapshot records, oldest first.

  Index last_index() const { return start.index + replay.entries.size(); }
  Term last_term() const {
    return replay.entries.empty() ? start.term : replay.entries.back().term;
  }
};

// Reads every segment in `dir`. Returns DataLoss, naming the file and the offset, if the WAL is
// corrupt; NotFound if there is no segment; otherwise the Env's error.
StatusOr<Inspection> Inspect(Env& env, const std::string& dir, const KeepData& keep_data = {});

// Returns true if another process has the WAL in `dir` open for writing.
bool IsLocked(Env& env, const std::string& dir);

}  // namespace kvorum::wal
