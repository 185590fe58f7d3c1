#pragma once
// Offline defragmentation of the RocksDB backend of a stopped kvorum member.

#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/cli/command.h"
#include "mvcc/store/store.h"

namespace kvorum::utl {

// Opens the store in `directory`, which uses as much memory as in a server. If another process has
// it open, waits up to `timeout` (indefinitely if it is 0) and then returns FailedPrecondition.
StatusOr<std::unique_ptr<mvcc::Store>> OpenOfflineStore(const std::string& directory,
                                                        Duration timeout,
                                                        const cli::CommandContext& context);

// Finishes any pending compactions, rewrites the SST files that hold compacted revisions, and
// lowers the reported database size to the size in use. The result is durable on return.
Status DefragmentStore(mvcc::Store& store, const cli::CommandContext& context);

}  // namespace kvorum::utl
