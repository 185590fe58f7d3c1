// Implements AuthStore::Digest.

#include "base/crc32c.h"
#include "base/mix.h"
#include "server/auth/auth_store.h"

namespace kvorum::server {

uint64_t AuthStore::Digest() const {
  ShardedReaderLock lock(&mutex_);
  uint64_t users = 0;
  for (const auto& [name, user] : users_) {
    uint64_t granted = 0;
    for (const std::string& role : user.roles()) granted += Mix(Crc32c(0, role));
    users += Mix(Crc32c(0, name), user.options().no_password(), granted);
  }
  uint64_t roles = 0;
  for (const auto& [name, role] : roles_) {
    uint64_t granted = 0;
    for (const authpb::Permission& permission : role.keypermission()) {
      granted += Mix(Crc32c(0, permission.key()), Crc32c(0, permission.range_end()),
                     permission.permtype());
    }
    roles += Mix(Crc32c(0, name), granted);
  }
  return Mix(enabled(), revision(), users, roles);
}

}  // namespace kvorum::server
