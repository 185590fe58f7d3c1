// Implements AuthStore::Digest.

#include "base/crc32c.h"
#include "base/mix.h"
#include "server/auth/auth_store.h"

namespace kvorum::server {

uint64_t AuthStore::DigestOf(std::string_view name, const authpb::User& user) {
  uint64_t granted = 0;
  for (const std::string& role : user.roles()) granted += Mix(Crc32c(0, role));
  return Mix(Crc32c(0, name), user.options().no_password(), granted);
}

uint64_t AuthStore::DigestOf(std::string_view name, const authpb::Role& role) {
  uint64_t granted = 0;
  for (const authpb::Permission& permission : role.keypermission()) {
    granted +=
        Mix(Crc32c(0, permission.key()), Crc32c(0, permission.range_end()), permission.permtype());
  }
  return Mix(Crc32c(0, name), granted);
}

uint64_t AuthStore::Digest() const {
  ShardedReaderLock lock(&mutex_);
  return Mix(enabled(), revision(), users_digest_, roles_digest_);
}

}  // namespace kvorum::server
