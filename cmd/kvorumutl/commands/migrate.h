#pragma once
// `migrate` changes the storage version of a member's bbolt file, provided that the target version
// can read every entry in the WAL.
//
// kvorum's RocksDB backend is never migrated, because no etcd version can open it. The command only
// reports whether it is already at the target version. If the member was stopped with
// --snap-db-on-stop, the directory also has a bbolt file for etcd, and that file is migrated.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command MigrateCommand();

}  // namespace kvorum::utl
