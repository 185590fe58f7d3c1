#pragma once
// An optional checksum of the data pages of a bbolt file.
//
// bbolt checksums only its meta pages. A restored or received database is the only copy of its data
// until the backend has been built from it, so a flipped bit in a value would be imported silently.
// The checksum is stored in unused bytes of page 0, which bbolt ignores. It applies to one
// transaction ID, so it lapses when etcd commits to the file. format.md has the bytes.

#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc::boltfile {

// Reads the whole file and stores its checksum in it. The caller syncs the file afterwards.
Status AddFileChecksum(Env& env, const std::string& path);

// Returns DataLoss if the file has a checksum for its current transaction and does not match it.
Status VerifyFileChecksum(Env& env, const std::string& path);

}  // namespace kvorum::mvcc::boltfile
