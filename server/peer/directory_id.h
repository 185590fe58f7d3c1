#pragma once
// A random number that a member draws at its first start, and sends to its peers
// (server/datadir/directory_ids.h).

#include <cstdint>

#include "base/types.h"

namespace kvorum::server::peer {

using DirectoryId = TypedId<struct DirectoryIdTag, uint64_t>;

// The ID of a directory that began with an external bootstrap, etcd or an earlier release.
inline constexpr DirectoryId kNoDirectoryId;

}  // namespace kvorum::server::peer
