#pragma once
// Snapshotter writes a member's `.snap` files, in etcd's format (wal/format.md, "Snapshot
// files").
//
// A `.snap` file holds only a snapshot's metadata: its term, index and ConfState and, in `data`,
// the server's description of the membership (etcd's v2store JSON). The key-value data is in the
// backend or, if a leader sent the snapshot, in a `.snap.db` file (snap/snap_db.h).
//
// The caller must complete SaveSnap(), Wal::SaveSnapshot() and Wal::ReleaseLockTo() in this order.
// Every snapshot record in the WAL then has a file. A file may have no record, in which case
// etcd ignores it.
//
// Invariants:
//   1. When SaveSnap returns OK, the file and its name are durable. The file is written under a
//      temporary name and renamed, so a partial file never has the final name.
//   2. A snapshot with index 0 is never written.
//
// The class has no mutable state, but calls on the same directory must be serialized, except for
// ReadSnapFile. Follows etcd server/etcdserver/api/snap/snapshotter.go, which writes in place and
// does not sync the directory.

#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "proto/raft.pb.h"
#include "wal/wal.h"

namespace kvorum::wal::snap {

class Snapshotter {
 public:
  // `env` must outlive this object, and `dir` must exist.
  Snapshotter(Env& env, std::string dir);

  // Writes `<term>-<index>.snap`. For index 0, writes nothing and returns OK.
  Status SaveSnap(const raftpb::Snapshot& snapshot);

 private:
  Env& env_;
  const std::string dir_;
};

// Returns "<term>-<index>.snap". The term comes first so that names sort by age.
std::string SnapName(Term term, Index index);

// Reads and verifies one file. Returns DataLoss, such as "snap: empty snapshot" or "snap: crc
// mismatch", if it is corrupt.
StatusOr<raftpb::Snapshot> ReadSnapFile(Env& env, const std::string& path);

// These convert to and from the contents of a `.snap` file. Decoding verifies them as ReadSnapFile
// does.
std::string EncodeSnapFile(const raftpb::Snapshot& snapshot);
StatusOr<raftpb::Snapshot> DecodeSnapFile(std::string_view bytes);

}  // namespace kvorum::wal::snap
