#pragma once
// Attaches the audit log (audit_log.h) to a member and to its client port.

#include "base/status.h"
#include "features/audit/audit_log.h"
#include "server/extension/host.h"

namespace kvorum::api {
class Registry;
}

namespace kvorum::audit {

// Opens the log, which the member then owns. Returns null without --audit-log.
StatusOr<AuditLog*> Attach(const server::ExtensionHost& host, const Options& options);

// `log` is the result of Attach.
void Register(api::Registry& registry, AuditLog* log);

}  // namespace kvorum::audit
