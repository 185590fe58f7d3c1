// AuthStore's mutations. The errors and the resulting records must match etcd's exactly, because
// members exchange these records in snapshots.

#include <absl/strings/escaping.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/log/log.h"
#include "base/serialize.h"
#include "server/auth/auth_store.h"

namespace kvorum::server {
namespace {

// Grants accumulate in the record of a user or role, which must remain serializable. The other half
// of Protobuf's limit is left for a password hash, which is bounded by the size of a request.
constexpr size_t kMaxAuthRecordBytes = kMaxProtobufBytes / 2;

// etcd before 3.5 put the plaintext password in the Raft entry, and each member hashed it. kvorum
// does not hash it, so such a password cannot be used to log in.
Error ReadPassword(const std::string& password, const std::string& hash, std::string* out) {
  if (!password.empty() && hash.empty()) {
    LOG_WARN(
        "a Raft entry has a plaintext password without a hash; change the password before using "
        "it");
    return Error::kOk;
  }
  return DecodePasswordHash(hash, out) ? Error::kOk : Error::kNoPasswordUser;
}

// Removes `role` from `user`. Returns false if the user did not have it.
bool RemoveRole(const std::string& role, authpb::User* user) {
  auto* const roles = user->mutable_roles();
  const auto kept = std::remove(roles->begin(), roles->end(), role);
  const bool found = kept != roles->end();
  roles->erase(kept, roles->end());
  return found;
}

}  // namespace

bool DecodePasswordHash(const std::string& text, std::string* hash) {
  return absl::Base64Unescape(text, hash);
}

std::optional<int> FindPermissionToUpdate(const authpb::Role& role,
                                          const authpb::Permission& granted) {
  const auto& permissions = role.keypermission();
  const auto first = std::ranges::lower_bound(permissions, granted.key(), {},
                                              [](const auto& p) -> auto& { return p.key(); });
  if (first == permissions.end() || first->key() != granted.key() ||
      first->range_end() != granted.range_end()) {
    return std::nullopt;
  }
  return static_cast<int>(first - permissions.begin());
}

void AuthStore::Put(const authpb::User& user, mvcc::Batch& batch) {
  const auto [it, is_new] = users_.try_emplace(user.name());
  users_digest_ += DigestOf(it->first, user) - (is_new ? 0 : DigestOf(it->first, it->second));
  it->second = user;
  batch.Put(mvcc::Bucket::kAuthUsers, user.name(), SerializeBounded(user));
}

void AuthStore::Put(const authpb::Role& role, mvcc::Batch& batch) {
  const auto [it, is_new] = roles_.try_emplace(role.name());
  roles_digest_ += DigestOf(it->first, role) - (is_new ? 0 : DigestOf(it->first, it->second));
  it->second = role;
  batch.Put(mvcc::Bucket::kAuthRoles, role.name(), SerializeBounded(role));
}

void AuthStore::CountChange(mvcc::Batch& batch) {
  permitted_ = {};
  std::string revision;
  AppendBigEndian64(&revision, revision_.fetch_add(1, std::memory_order_acq_rel) + 1);
  batch.Put(mvcc::Bucket::kAuth, mvcc::kAuthRevisionKey, revision);
}

Error AuthStore::Enable(mvcc::Batch& batch) {
  if (enabled()) return Error::kOk;
  ShardedWriterLock lock(&mutex_);
  const auto root = users_.find(kRootName);
  if (root == users_.end()) return Error::kRootUserNotExist;
  const auto& roles = root->second.roles();
  if (std::ranges::find(roles, kRootName) == roles.end()) return Error::kRootRoleNotExist;
  batch.Put(mvcc::Bucket::kAuth, mvcc::kAuthEnabledKey, std::string_view("\1", 1));
  enabled_.store(true, std::memory_order_release);
  LOG_INFO("enabled authentication");
  return Error::kOk;
}

void AuthStore::Disable(mvcc::Batch& batch) {
  if (!enabled()) return;
  {
    ShardedWriterLock lock(&mutex_);
    batch.Put(mvcc::Bucket::kAuth, mvcc::kAuthEnabledKey, std::string_view("\0", 1));
    CountChange(batch);
    enabled_.store(false, std::memory_order_release);
  }
  tokens_->InvalidateAll();
  LOG_INFO("disabled authentication");
}

// The proposing member verified the password beforehand, and itself checks for auth changes since.
Error AuthStore::Authenticate(const etcdserverpb::InternalAuthenticateRequest& request, Index index,
                              std::string* token) {
  if (!enabled()) return Error::kAuthNotEnabled;
  const std::optional<authpb::User> user = FindUser(request.name());
  if (!user || user->options().no_password()) return Error::kAuthFailed;
  return tokens_->Assign({.username = request.name(), .revision = revision()},
                         request.simple_token(), index, token);
}

// ---- Users --------------------------------------------------------------------------------------

Error AuthStore::AddUser(const etcdserverpb::AuthUserAddRequest& request, mvcc::Batch& batch) {
  if (request.name().empty()) return Error::kUserEmpty;
  ShardedWriterLock lock(&mutex_);
  if (users_.contains(request.name())) return Error::kUserAlreadyExists;
  authpb::User user;
  user.set_name(request.name());
  *user.mutable_options() = request.options();  // Present even if empty.
  if (!request.options().no_password()) {
    const Error error =
        ReadPassword(request.password(), request.hashedpassword(), user.mutable_password());
    if (error != Error::kOk) return error;
  }
  Put(user, batch);
  CountChange(batch);
  password_revisions_[request.name()] = revision();
  LOG_INFO("added a user", {"user-name", request.name()});
  return Error::kOk;
}

Error AuthStore::DeleteUser(const etcdserverpb::AuthUserDeleteRequest& request,
                            mvcc::Batch& batch) {
  if (enabled() && request.name() == kRootName) return Error::kInvalidAuthManagement;
  {
    ShardedWriterLock lock(&mutex_);
    const auto deleted = users_.extract(request.name());
    if (deleted.empty()) return Error::kUserNotFound;
    users_digest_ -= DigestOf(deleted.key(), deleted.mapped());
    password_revisions_.erase(request.name());
    batch.Delete(mvcc::Bucket::kAuthUsers, request.name());
    CountChange(batch);
  }
  tokens_->InvalidateUser(request.name());
  LOG_INFO("deleted a user", {"user-name", request.name()});
  return Error::kOk;
}

Error AuthStore::ChangePassword(const etcdserverpb::AuthUserChangePasswordRequest& request,
                                mvcc::Batch& batch) {
  std::optional<authpb::User> user = FindUser(request.name());
  if (!user) return Error::kUserNotFound;
  user->clear_password();
  if (!user->options().no_password()) {
    const Error error =
        ReadPassword(request.password(), request.hashedpassword(), user->mutable_password());
    if (error != Error::kOk) return error;
  }
  // Tokens are revoked first, so that none of them opens a stream at the new revision.
  tokens_->InvalidateUser(request.name());
  ShardedWriterLock lock(&mutex_);
  Put(*user, batch);
  CountChange(batch);
  password_revisions_[request.name()] = revision();
  LOG_INFO("changed a password of a user", {"user-name", request.name()});
  return Error::kOk;
}

Error AuthStore::GrantRole(const etcdserverpb::AuthUserGrantRoleRequest& request,
                           mvcc::Batch& batch) {
  ShardedWriterLock lock(&mutex_);
  const auto it = users_.find(request.user());
  if (it == users_.end()) return Error::kUserNotFound;
  // The root role can be granted without having been created.
  if (request.role() != kRootName && !roles_.contains(request.role())) return Error::kRoleNotFound;
  authpb::User user = it->second;
  auto* const roles = user.mutable_roles();
  if (std::ranges::find(*roles, request.role()) != roles->end()) return Error::kOk;
  roles->Add(std::string(request.role()));
  std::sort(roles->begin(), roles->end());
  if (user.ByteSizeLong() > kMaxAuthRecordBytes) return Error::kRequestTooLarge;
  Put(user, batch);
  CountChange(batch);
  LOG_INFO("granted a role to a user", {"user-name", request.user()},
           {"added-role-name", request.role()});
  return Error::kOk;
}

Error AuthStore::RevokeRole(const etcdserverpb::AuthUserRevokeRoleRequest& request,
                            mvcc::Batch& batch) {
  if (enabled() && request.name() == kRootName && request.role() == kRootName) {
    return Error::kInvalidAuthManagement;
  }
  ShardedWriterLock lock(&mutex_);
  const auto it = users_.find(request.name());
  if (it == users_.end()) return Error::kUserNotFound;
  authpb::User user = it->second;
  if (!RemoveRole(request.role(), &user)) return Error::kRoleNotGranted;
  Put(user, batch);
  CountChange(batch);
  LOG_INFO("revoked a role from a user", {"user-name", request.name()},
           {"revoked-role-name", request.role()});
  return Error::kOk;
}

// ---- Roles --------------------------------------------------------------------------------------

Error AuthStore::AddRole(const etcdserverpb::AuthRoleAddRequest& request, mvcc::Batch& batch) {
  if (request.name().empty()) return Error::kRoleEmpty;
  ShardedWriterLock lock(&mutex_);
  if (roles_.contains(request.name())) return Error::kRoleAlreadyExists;
  authpb::Role role;
  role.set_name(request.name());
  Put(role, batch);
  CountChange(batch);
  LOG_INFO("created a role", {"role-name", request.name()});
  return Error::kOk;
}

Error AuthStore::DeleteRole(const etcdserverpb::AuthRoleDeleteRequest& request,
                            mvcc::Batch& batch) {
  if (enabled() && request.role() == kRootName) return Error::kInvalidAuthManagement;
  ShardedWriterLock lock(&mutex_);
  const auto deleted = roles_.extract(request.role());
  if (deleted.empty()) return Error::kRoleNotFound;
  roles_digest_ -= DigestOf(deleted.key(), deleted.mapped());
  batch.Delete(mvcc::Bucket::kAuthRoles, request.role());
  for (auto& [name, user] : users_) {
    if (std::ranges::find(user.roles(), request.role()) == user.roles().end()) continue;
    users_digest_ -= DigestOf(name, user);
    RemoveRole(request.role(), &user);
    users_digest_ += DigestOf(name, user);
    batch.Put(mvcc::Bucket::kAuthUsers, name, SerializeBounded(user));
  }
  CountChange(batch);
  LOG_INFO("deleted a role", {"role-name", request.role()});
  return Error::kOk;
}

Error AuthStore::GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request,
                                 mvcc::Batch& batch) {
  if (!request.has_perm()) return Error::kPermissionNotGiven;
  const authpb::Permission& granted = request.perm();
  if (!IsPermissionRange(granted.key(), granted.range_end())) return Error::kInvalidAuthManagement;
  ShardedWriterLock lock(&mutex_);
  const auto it = roles_.find(request.name());
  if (it == roles_.end()) return Error::kRoleNotFound;
  authpb::Role role = it->second;
  auto* const permissions = role.mutable_keypermission();
  if (const std::optional<int> same = FindPermissionToUpdate(role, granted)) {
    permissions->Mutable(*same)->set_permtype(granted.permtype());
  } else {
    *permissions->Add() = granted;
    std::stable_sort(permissions->begin(), permissions->end(),
                     [](const auto& a, const auto& b) { return a.key() < b.key(); });
  }
  if (role.ByteSizeLong() > kMaxAuthRecordBytes) return Error::kRequestTooLarge;
  Put(role, batch);
  CountChange(batch);
  LOG_INFO("granted/updated a permission to a user", {"user-name", request.name()},
           {"permission-name", authpb::Permission::Type_Name(granted.permtype())});
  return Error::kOk;
}

Error AuthStore::RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& request,
                                  mvcc::Batch& batch) {
  ShardedWriterLock lock(&mutex_);
  const auto it = roles_.find(request.role());
  if (it == roles_.end()) return Error::kRoleNotFound;
  authpb::Role role = it->second;
  auto* const permissions = role.mutable_keypermission();
  const auto kept =
      std::remove_if(permissions->begin(), permissions->end(), [&](const auto& permission) {
        return permission.key() == request.key() && permission.range_end() == request.range_end();
      });
  if (kept == permissions->end()) return Error::kPermissionNotGranted;
  permissions->erase(kept, permissions->end());
  Put(role, batch);
  CountChange(batch);
  LOG_INFO("revoked a permission on range", {"role-name", request.role()});
  return Error::kOk;
}

}  // namespace kvorum::server
