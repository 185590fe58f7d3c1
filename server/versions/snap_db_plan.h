#pragma once
// PlanSnapDb: the pure function that decides whether and how SnapDbKeeper refreshes `snap/db`.
//
// A refresh appends pages while it can. A whole rewrite is paid for by earlier changes: it happens
// when half of the file is garbage, or when the file has used up its reserve. On average, a changed
// byte is therefore written at most three times. Only a nearly full disk or quota, or a
// defragmentation, forces a rewrite earlier.

#include <cstdint>
#include <optional>

#include "base/types.h"

namespace kvorum::server {

struct SnapDbFacts {
  // The sizes of a file that this process wrote from the current store, and that the store's
  // history still continues.
  struct Appendable {
    uint64_t used_bytes = 0;       // Up to the last page.
    uint64_t live_bytes = 0;       // The estimated size after a rewrite.
    uint64_t compacted_bytes = 0;  // The same after a compaction of all history.
  };

  Index applied;
  std::optional<Index> file;  // The index of the file, unless it is missing, damaged or foreign.
  std::optional<Appendable> appendable;
  std::optional<Index> snapshot;  // The index of a Raft snapshot that waits for the file.
  bool compaction_waits = false;
  bool defragmented = false;  // True if the store was, since the last rewrite began.
  bool due = false;           // True if the interval since the last attempt has passed.
  bool failed = false;        // True if that attempt has failed.
  uint64_t spare_bytes = 0;   // The disk space that a refresh may use.
  // The quota, if etcd may start on the file. etcd counts the garbage against it.
  std::optional<uint64_t> quota_bytes;
};

struct SnapDbPlan {
  enum class Action { kUpToDate, kWait, kAppend, kRewrite };

  Action action = Action::kUpToDate;
  // With kAppend, the file is rewritten after all if it would exceed this size or its reserve.
  uint64_t bytes_max = UINT64_MAX;
};

SnapDbPlan PlanSnapDb(const SnapDbFacts& facts);

}  // namespace kvorum::server
