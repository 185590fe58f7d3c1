#pragma once
// The SHA-256 that etcdctl puts behind a snapshot it saves.

#include <cstdint>

#include "base/env.h"
#include "base/status.h"

namespace kvorum::utl {

// Returns true if a file of this length is a plain bbolt file, such as a copy of member/snap/db. A
// file that is neither that nor a bbolt file plus a hash has lost or gained bytes.
bool IsLengthWithoutHash(uint64_t bytes);
bool IsLengthWithHash(uint64_t bytes);

// Reads the file of `bytes` bytes, at least Sha256::kSize. InvalidArgument, with etcdutl's text: by
// its length there is no checksum; DataLoss: there is another one.
Status CheckSnapshotSum(File& file, uint64_t bytes);

}  // namespace kvorum::utl
