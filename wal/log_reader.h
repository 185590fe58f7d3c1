#pragma once
// LogReader reads entries from the WAL while it is being written. It serves followers that need
// entries which the Raft loop has evicted from memory.
//
// The reader keeps a cursor, so a read that starts where the previous read ended is sequential. Any
// other read finds the segment by its file name and scans it from the start. Entries are identified
// by index and term, because the WAL also contains entries that were later overwritten.
//
// Only durable, committed entries may be requested. All records before them are complete, so the
// reader never parses a record that is being written. An entry may be missing because its segment
// was purged. The reader takes no locks: an open segment remains readable after it is purged, and
// its disk space is freed when the reader closes it.
//
// A reader is not thread-safe, but any number of readers may run concurrently with the writer.
// Reads block on disk I/O, and the first read at a new position may scan a whole segment.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "wal/decoder.h"
#include "wal/segment.h"

namespace kvorum::wal {

class LogReader {
 public:
  // The entries [first, end), which all have `term`. REQUIRES: first < end.
  struct Range {
    Index first;
    Index end;
    Term term;
  };

  // Does not open any file. `env` must outlive the reader.
  LogReader(Env& env, std::string dir);
  ~LogReader();

  // Returns at least one consecutive entry, starting at range.first. Stops at `max_bytes` of stored
  // size, or before an entry that cannot be read. If the first entry cannot be read, returns
  // NotFound (no remaining segment has it), DataLoss (corruption) or the Env's error, and then
  // resets the cursor and closes its files.
  StatusOr<std::vector<LogEntry>> Read(const Range& range, uint64_t max_bytes);

 private:
  struct Stored {
    LogEntry entry;
    uint64_t bytes = 0;
  };

  StatusOr<std::vector<LogEntry>> ReadFresh(const Range& range, uint64_t max_bytes);
  StatusOr<std::vector<LogEntry>> ReadOn(const Range& range, uint64_t max_bytes);
  Status Seek(Index first);
  StatusOr<Stored> NextEntry();
  // Handles the end of the data in the current segment. Returns OK if there may be more to read.
  Status PassEnd();
  Status Refresh();
  StatusOr<Segment> OpenAfter(uint64_t seq);
  void Close();

  Env& env_;
  const std::string dir_;

  // The cursor, which is unset if decoder_ is null.
  Segment segment_;
  std::optional<Segment> behind_;  // The next segment, opened at the apparent end of segment_.
  std::unique_ptr<Decoder> decoder_;
  std::optional<Stored> ahead_;  // An entry that was read but did not fit in the last result.
  Index next_;                   // The index after the last entry returned.
};

}  // namespace kvorum::wal
