#pragma once
// `snapshot restore`: from a database file to the directory of a member of a new cluster.
//
// The files are those that etcdutl writes, so that both etcd and kvorum start on them:
//
//   <data>/member/snap/db              the rows, members exchanged, standing at index n of term 1
//   <data>/member/snap/<1>-<n>.snap    the membership
//   <wal>/0...0-0...0.wal              n entries that add the n members, and the snapshot's record
//
// The log comes last, whole, by a rename, and everything before it is synced first. So what a
// killed restore or a power cut leaves has no log: kvorum refuses to start on it, rather than to
// begin as a new and empty member.
//
// The data directory and the WAL directory may exist if they are empty or hold only lost+found.
// Either may be a mount point: nothing is renamed into them from outside.

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "utl/command.h"
#include "utl/console_log.h"
#include "utl/restored_cluster.h"

namespace kvorum::utl {

struct RestoreOptions {
  std::string snapshot;  // path of the bbolt file or of a backup archive
  std::string data_dir;
  std::string wal_dir;
  ClusterFlags cluster;
  bool skip_hash_check = false;
  uint64_t initial_memory_map_size = 0;  // only told
  // Above 0: the history goes on so many revisions later, and all before is compacted.
  uint64_t bump_revision = 0;
};

// Errors are etcdutl's; FailedPrecondition among them where that panics, as the file is no
// database. On an error nothing that was made is left. Memory: as of RewriteDatabase.
Status Restore(const RestoreOptions& options, const Surroundings& around);

}  // namespace kvorum::utl
