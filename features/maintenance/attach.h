#pragma once
// Attaches --auto-maintenance (auto_maintenance.h) to a member.

#include "server/extension/host.h"

namespace kvorum::maintenance {

// Does nothing unless the member's Config::reclaims_space is set.
void Attach(const server::ExtensionHost& host);

}  // namespace kvorum::maintenance
