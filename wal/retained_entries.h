#pragma once
// Finds and reads entries that precede the WAL's last snapshot record.
//
// Startup replays the WAL from that record, but the segments usually reach further back. Their
// entries can bring an older copy of the state up to the record. Neither function locks or modifies
// the WAL, and their memory use does not grow with the number of entries.

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "base/types.h"
#include "wal/log_reader.h"
#include "wal/wal.h"

namespace kvorum::wal {

// Consecutive committed entries that end at the last snapshot record.
struct RetainedEntries {
  WalSnapshot after;                     // The entry before the first one. It has no ConfState.
  std::vector<LogReader::Range> ranges;  // One range per term, in order.
};

// Returns the entries after `index`, up to the furthest of `snapshots`, which are the WAL's valid
// snapshot records. `term` is the term of entry `index`, or 0 if it is unknown. Returns NotFound,
// with the reason, if the WAL lacks any of these entries or if they do not lead to the snapshot.
// REQUIRES: `index` is below the furthest snapshot record, and the WAL has no writer.
StatusOr<RetainedEntries> FindRetainedEntries(Env& env, const std::string& dir,
                                              std::span<const WalSnapshot> snapshots, Index index,
                                              Term term);

// Passes the entries to `visit` in order, in batches of about 1 MiB. Stops at the first error.
Status ReadRetainedEntries(Env& env, const std::string& dir, const RetainedEntries& entries,
                           const std::function<Status(std::span<const LogEntry>)>& visit);

}  // namespace kvorum::wal
