#pragma once
// Searches the audit log's files for the changes of one key; see proto/audit.proto.

#include <functional>
#include <string>

#include "base/files/env.h"
#include "proto/audit.pb.h"

namespace kvorum::server::audit {

// Fills in the changes, the gaps and the next cursor. It reads at least one line, and stops when
// `expired` returns true or the response has reached its limit or 1 MiB. Damaged lines are skipped.
// Returns InvalidArgument for a malformed cursor.
Status SearchFiles(Env& env, const std::string& path, const kvorumpb::AuditSearchRequest& request,
                   const std::function<bool()>& expired, kvorumpb::AuditSearchResponse* response);

}  // namespace kvorum::server::audit
