#pragma once
// `defrag` reclaims the disk space that compactions have freed in the data directory of a stopped
// member. It uses store_defrag.h for kvorum's RocksDB backend, and rewrites etcd's bbolt file.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command DefragCommand();

}  // namespace kvorum::utl
