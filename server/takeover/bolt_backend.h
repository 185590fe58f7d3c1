#pragma once
// Presents a bbolt file as a read-only Backend, so that members, users and roles can be loaded from
// it without an import.

#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"

namespace kvorum::server {

// Only Get, NewIterator and VisitHistory read the file, and all scan the bucket from its first
// record. The batch discards its writes, and the other methods fail. Errors are those of
// mvcc/boltfile/reader.h.
StatusOr<std::unique_ptr<mvcc::Backend>> OpenBoltBackend(Env& env, const std::string& path);

}  // namespace kvorum::server
