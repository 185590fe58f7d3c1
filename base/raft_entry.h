#pragma once
// The Raft log's entry and hard state types. `raft/` and `wal/` share them, so that neither depends
// on the other and no conversion is needed. They mirror raftpb.Entry and raftpb.HardState
// (go.etcd.io/raft raftpb/raft.proto).

#include "base/bytes.h"
#include "base/types.h"

namespace kvorum {

enum class EntryType : uint8_t {
  kNormal = 0,        // Holds an etcdserverpb.InternalRaftRequest, or nothing for a no-op.
  kConfChange = 1,    // Holds a raftpb.ConfChange.
  kConfChangeV2 = 2,  // Holds a raftpb.ConfChangeV2. The server never logs one (see raft/raft.h).
};

struct LogEntry {
  EntryType type = EntryType::kNormal;
  Term term;
  Index index;
  SharedBytes data;

  friend bool operator==(const LogEntry&, const LogEntry&) = default;
};

// The approximate cost of an entry besides its payload, in memory and on disk.
inline constexpr uint64_t kEntryOverheadBytes = 100;

// Returns the size of `entry` as counted for log retention and snapshot thresholds.
inline uint64_t LogBytes(const LogEntry& entry) { return entry.data.size() + kEntryOverheadBytes; }

// The persistent Raft state of a member: its current term, its vote in that term, and its commit
// index.
struct HardState {
  Term term;
  MemberId vote;
  Index commit;

  bool empty() const { return *this == HardState(); }
  friend bool operator==(const HardState&, const HardState&) = default;
};

}  // namespace kvorum
