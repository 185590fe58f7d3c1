#include "server/auth/logged_password.h"

#include <absl/strings/escaping.h>

#include <string>

#include "server/auth/password.h"

namespace kvorum::server {
namespace {

constexpr int kEtcd34BcryptCost = 10;        // The default of --bcrypt-cost.
constexpr size_t kEtcd34PasswordBytes = 72;  // etcd 3.4 ignores further bytes.

template <typename Change>
void ReplaceWithHash(Change* change) {
  if (change->password().empty() || !change->hashedpassword().empty()) return;
  const StatusOr<std::string> hash =
      HashPassword(change->password().substr(0, kEtcd34PasswordBytes), kEtcd34BcryptCost);
  if (!hash.ok()) return;
  change->set_hashedpassword(absl::Base64Escape(*hash));
  change->clear_password();
}

}  // namespace

void HashLoggedPassword(etcdserverpb::InternalRaftRequest* request) {
  if (request->has_auth_user_add()) ReplaceWithHash(request->mutable_auth_user_add());
  if (request->has_auth_user_change_password()) {
    ReplaceWithHash(request->mutable_auth_user_change_password());
  }
}

}  // namespace kvorum::server
