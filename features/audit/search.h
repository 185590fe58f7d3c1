#pragma once
// Searches the audit log's files for the changes of a key or a prefix; see proto/audit.proto.
//
// Every change that the log may have lost lies within a gap of the response. Besides the recorded
// gaps, the search reports damaged lines, and files that are missing or have the wrong size.

#include <functional>

#include "base/files/env.h"
#include "features/audit/options.h"
#include "features/audit/record.h"
#include "proto/audit.pb.h"

namespace kvorum::audit {

// Fills in `excluded`, the changes, the gaps and the next cursor. `unwritten` are the gaps that the
// files do not show yet. It reads at least one line, and stops when `expired` returns true or the
// response has reached its limit or 1 MiB. Returns InvalidArgument for a malformed cursor.
Status SearchLog(Env& env, const Options& options, const Gaps& unwritten,
                 const kvorumpb::AuditSearchRequest& request, const std::function<bool()>& expired,
                 kvorumpb::AuditSearchResponse* response);

}  // namespace kvorum::audit
