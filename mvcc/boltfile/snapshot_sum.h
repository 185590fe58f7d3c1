#pragma once
// Verifies the SHA-256 hash at the end of a snapshot that etcdctl has saved.

#include <cstdint>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc::boltfile {

// Returns true if a file of this length is a plain bbolt file, such as a copy of member/snap/db. A
// file that is neither that nor a bbolt file plus a hash has lost or gained bytes.
bool IsLengthWithoutHash(uint64_t bytes);
bool IsLengthWithHash(uint64_t bytes);

// Verifies the hash of `file`, whose size `bytes` must be at least Sha256::kSize. Returns
// InvalidArgument, with etcdutl's message, if the size shows that there is no hash, and DataLoss if
// the hash does not match.
Status CheckSnapshotSum(File& file, uint64_t bytes);

}  // namespace kvorum::mvcc::boltfile
