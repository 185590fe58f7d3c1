#pragma once
// `snapshot restore` creates the data directory for a member of a new cluster from a snapshot.
//
// It writes the same files as etcdutl, so both etcd and kvorum can start on them. With n members:
//
//   <data>/member/snap/db            The data, with the new members, at index n of term 1.
//   <data>/member/snap/<1>-<n>.snap  The membership.
//   <wal>/0...0-0...0.wal            n entries that add the members, and the snapshot record.
//
// The bbolt file is created first, and the WAL is renamed into place last, after everything else is
// synced. A restore that is killed or loses power therefore leaves a bbolt file without a WAL,
// which kvorum refuses instead of starting as a new, empty member.
//
// The data directory and the WAL directory may exist if they are empty or hold only lost+found.
// Either may be a mount point, because nothing is renamed into them from outside.
// The data directory may also hold the files that a deleted member/ leaves behind.

#include <cstdint>
#include <functional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "cmd/cli/command.h"
#include "cmd/cli/console_log.h"
#include "cmd/kvorumutl/database/restored_cluster.h"
#include "cmd/kvorumutl/database/rewrite.h"

namespace kvorum::utl {

struct RestoreOptions {
  std::string snapshot;  // The path of a bbolt file or a backup archive.
  std::string data_dir;
  std::string wal_dir;
  ClusterFlags cluster;
  bool skip_hash_check = false;
  bool clear_alarms = false;    // etcdutl keeps them, although they name the former members.
  bool warn_of_age = false;     // Prints the revision of a file without a hash.
  bool warn_of_same_id = true;  // Warns if the restore repeats the former cluster ID.
  uint64_t initial_memory_map_size = 0;  // Only logged; it has no effect.
  // If nonzero, the revision is increased by this amount, and all earlier revisions are marked as
  // compacted.
  uint64_t bump_revision = 0;
  // The name of the caller's temporary directory, which the two directories may contain.
  std::string ignored_entry;
  // If set, the StoreBuilder leaves its backend here, which spares the member an import
  // (server/bootstrap/prebuilt_backend.h). It requires `clear_alarms`.
  std::string backend;
};

// Returns the error with which Restore would reject the directories or the cluster's flags. It
// neither reads the snapshot nor writes anything.
Status CheckRestoreOptions(const RestoreOptions& options, const cli::CommandContext& context);

// Restores the snapshot. Errors have etcdutl's messages. FailedPrecondition means that the file is
// not a database, a case in which etcdutl panics. On error, everything that was created is removed.
// Memory use is that of RewriteDatabase.
Status Restore(const RestoreOptions& options, const cli::CommandContext& context);

// Builds a store, passes it to `use`, and returns the first error.
using StoreBuilder = std::function<Status(std::function<Status(const mvcc::Store&)> use)>;

// Like Restore, but takes the data from a store, so that no disk space is needed for a snapshot.
// `options.snapshot` only names the source in log lines.
Status RestoreFromStore(const RestoreOptions& options, const StoreBuilder& build,
                        const cli::CommandContext& context, const WriteProgress& on_progress);

}  // namespace kvorum::utl
