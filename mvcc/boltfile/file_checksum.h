#pragma once
// An optional checksum of the data pages of a bbolt file.
//
// bbolt checksums only its meta pages. A restored or received database is the only copy of its data
// until the backend has been built from it, so a flipped bit in a value would be imported silently.
// The checksum is stored in unused bytes of page 0, which bbolt ignores. It applies to one
// transaction ID, so it lapses when etcd commits to the file. format.md has the bytes.

#include <cstdint>
#include <functional>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/tree_cursor.h"

namespace kvorum::mvcc::boltfile {

// Reads the whole file and stores its checksum in it. The caller syncs the file afterwards.
Status AddFileChecksum(Env& env, const std::string& path);
// The same for a caller that has computed the CRC-32C of the data pages while it wrote them.
Status StoreFileChecksum(File& file, uint32_t crc);

// Returns a text that identifies the contents by their size and stored checksum, or "" if the file
// has no checksum for its current transaction. Reads only the meta pages.
StatusOr<std::string> ReadFileFingerprint(Env& env, const std::string& path);

// Returns DataLoss if the file has a checksum for its current transaction and does not match it.
// It also runs `scan`, and keeps pace with the pages that this reports, so that the two share one
// pass over the disk.
Status VerifyFileChecksum(Env& env, const std::string& path,
                          const std::function<Status(const PageObserver&)>& scan = {});

}  // namespace kvorum::mvcc::boltfile
