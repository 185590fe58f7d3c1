#pragma once
// kvorumutl implements etcdutl's commands for the files and data directories of kvorum and etcd,
// while no server has them open.
//
//   snapshot status    Verifies a snapshot and summarizes its contents.
//   snapshot restore   Creates a member's data directory from a snapshot.
//   hashkv             Prints the hash of a bbolt file's key history.
//   defrag             Reclaims the space that compactions have freed in a data directory.
//   migrate            Changes a database's storage version.
//   export             Writes a data directory in which etcd can continue (kvorumutl only).
//   snapshot save      Writes a snapshot from a data directory (kvorumutl only).
//   check              Finds damage in a data directory (kvorumutl only).
//   recover-quorum     Makes a running server continue alone (kvorumutl only).
//   usage              Shows which prefixes and keys fill a snapshot (kvorumutl only).
//   backup key-ids     Prints the IDs of the keys in a key file (kvorumutl only).
//   backup list        Shows what a continuous backup can restore (kvorumutl only).
//   backup verify      Restores such a backup and compares recorded hashes (kvorumutl only).
//   backup restore     Writes a snapshot or a data directory from it (kvorumutl only).
//   version, completion, help
//
// The command line, output, error messages and exit codes are those of etcdutl v3.7, whether the
// program is invoked as kvorumutl or as etcdutl. These differences are deliberate:
//   1. Commands that read a file never modify it, whereas etcdutl's hashkv does.
//   2. Input that makes etcdutl panic causes an error with the same exit code, 2.
//   3. A failed command leaves no partial output. A killed command leaves a directory that no
//      server mistakes for a complete one (restore.h).
//   4. Memory use does not grow with the total size of the values. A command holds one record, a
//      few pages and, if it must distinguish keys, the keys. `backup` also has a member's caches.
//   5. Long commands show their progress on a terminal.
//   6. `snapshot status` verifies the SHA-256 hash, and warns if there is none.
//   7. A snapshot may be given as an archive from kvorum-backup (backup_archive.h).
//   8. `snapshot restore` accepts directories that contain only lost+found.
//   9. When run as root, `defrag` and `migrate` preserve the owner of the data (file_owner.h).
//  10. `snapshot restore` clears the alarms, unless the program is invoked as etcdutl.
//
// The tool may use the same libraries as the server's main.cc, and runs its commands on one thread,
// except for the downloads of `backup`. Follows etcd etcdutl/.

#include <string>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::utl {

// Runs a command line whose first word is the program's name, and returns the exit code. All output
// has been written to `context` by then.
int Run(const std::vector<std::string>& words, const cli::CommandContext& context);

}  // namespace kvorum::utl
