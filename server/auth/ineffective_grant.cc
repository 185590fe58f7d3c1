#include "server/auth/ineffective_grant.h"

#include <optional>

#include "server/auth/auth_store.h"

namespace kvorum::server {
namespace {

bool GivesAccess(const authpb::Permission& permission, authpb::Permission::Type access) {
  return permission.permtype() == access || permission.permtype() == authpb::Permission::READWRITE;
}

}  // namespace

bool IsIneffectiveGrant(const authpb::Role& role, const authpb::Permission& granted) {
  const std::optional<int> updated = FindPermissionToUpdate(role, granted);
  for (int i = 0; i < role.keypermission_size(); ++i) {
    const authpb::Permission& held = role.keypermission(i);
    if (i == updated || held.key() != granted.key() || held.range_end() != granted.range_end()) {
      continue;
    }
    for (const auto access : {authpb::Permission::READ, authpb::Permission::WRITE}) {
      if (GivesAccess(held, access) && !GivesAccess(granted, access)) return true;
    }
  }
  return false;
}

}  // namespace kvorum::server
