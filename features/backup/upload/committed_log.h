#pragma once
// CommittedLog reads applied entries from the WAL. It holds back no WAL segment, so a stalled
// backup costs no disk space, and loses the entries that are purged meanwhile.
//
// The WAL also contains overwritten entries, so an entry is identified by its index and term. The
// terms of entries that an earlier process applied come from one scan of the WAL, on first use.
//
// Not thread-safe. Reads block on the disk, and until the WAL has synced their entries.

#include <optional>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "base/raft_entry.h"
#include "features/backup/upload/apply_history.h"
#include "features/backup/upload/member.h"
#include "wal/log_reader.h"

namespace kvorum::backup {

class CommittedLog {
 public:
  // `history` and the objects that `member` points to must outlive this.
  CommittedLog(const LocalMember& member, const ApplyHistory& history);

  // Returns consecutive entries from `first`, up to `last` or about `max_bytes`. Returns none if
  // this member does not have `first`. REQUIRES: first <= last, and `last` is applied.
  StatusOr<std::vector<LogEntry>> Read(Index first, Index last, uint64_t max_bytes);
  // Returns the first index at or after `from` that this member has, or nullopt if there is none.
  StatusOr<std::optional<Index>> FirstAvailable(Index from);
  // Returns nullopt if this member does not have the anchor of `index`, or it is far back.
  // REQUIRES: `index` is applied.
  StatusOr<std::optional<Anchor>> AnchorAt(Index index);
  // Closes the open WAL segment, whose space could not be freed otherwise.
  void Close() { reader_.reset(); }

 private:
  StatusOr<std::optional<TermRun>> RunFrom(Index index);
  StatusOr<std::vector<TermRun>> ScanEarlierRuns();

  Env& env_;
  const server::WalProgress& wal_;
  const std::string dir_;
  const ApplyHistory& history_;
  const Index start_;
  const Term start_term_;
  std::optional<std::vector<TermRun>> earlier_runs_;  // They end at start_.
  std::optional<wal::LogReader> reader_;
};

}  // namespace kvorum::backup
