#pragma once
// Attaches the continuous backup (service.h) to a member.

#include <functional>

#include "features/backup/upload/service.h"
#include "server/extension/host.h"

namespace kvorum::backup {

// Returns the service, which the member owns, or null if `target` is null. It must be called even
// then, because --force-new-cluster ends the member's timeline. `target` must outlive the member.
// See LocalMember for `on_base_snapshot`.
Service* Attach(const server::ExtensionHost& host, const Target* target,
                std::function<void(Revision)> on_base_snapshot = {});

}  // namespace kvorum::backup
