#pragma once
// Reads the part of a WAL that startup would replay, without modifying it.

#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "wal/wal.h"

namespace kvorum::utl {

struct WalContents {
  wal::WalSnapshot start;
  wal::Replay replay;  // The entries after `start`, up to any torn tail.
};

inline StatusOr<WalContents> ReadWalContents(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(const auto snapshots, wal::ValidSnapshotEntries(env, dir));
  WalContents contents{.start = wal::FurthestSnapshot(snapshots)};
  ASSIGN_OR_RETURN(contents.replay, wal::ReadLog(env, dir, contents.start));
  return contents;
}

}  // namespace kvorum::utl
