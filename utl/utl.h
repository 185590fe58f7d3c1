#pragma once
// kvorumutl: etcdutl's commands, on files and directories of kvorum's and etcd's that no server has
// open.
//
//   snapshot status    what a database file holds, and whether it is whole
//   snapshot restore   a member's directory from a database file
//   hashkv             the hash that members compare, of a database file
//   defrag             gives back what compactions freed, in a member's directory
//   migrate            the version that a database says it is of
//   export             a member's directory for etcd to go on with (not as etcdutl)
//   snapshot save      a database file from a member's directory (not as etcdutl)
//   check              finds damage in a member's directory (not as etcdutl)
//   version, completion, help
//
// Command line, output, error texts and exit codes are those of etcdutl v3.7, under whichever of
// the two names it is called. Differences, on purpose:
//   1. A file that is only to be read is only read. (etcdutl's hashkv changes it.)
//   2. Input that ends etcdutl in a panic gets an error here, with the same exit code, 2.
//   3. A command that fails leaves nothing half made behind; one that is killed leaves a directory
//      that no server takes for a whole one (restore.h).
//   4. Memory does not grow with values: what is held is one row, a few pages and, where keys must
//      be told apart, the keys.
//   5. Long commands show their progress, on a terminal only.
//   6. `snapshot status` verifies the SHA-256 hash, and warns if there is none.
//   7. A snapshot may be given as an archive of kvorum-backup (backup_archive.h).
//   8. `snapshot restore` accepts directories that are empty but for lost+found.
//   9. Run by root, `defrag` and `migrate` keep the owner of the data (file_owner.h).
//
// Sees what a server's main.cc sees. One thread. Follows etcd etcdutl/.

#include <string>
#include <vector>

#include "utl/command.h"

namespace kvorum::utl {

// Runs the command line, the program's name first; returns the exit code. All output has been
// written to `around` then.
int Run(const std::vector<std::string>& words, const Surroundings& around);

}  // namespace kvorum::utl
