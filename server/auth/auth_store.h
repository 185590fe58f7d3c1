#pragma once
// AuthStore holds the applied RBAC state: users, roles, permissions, and whether authentication is
// enabled.
//
// The state is kept in memory and in the buckets `auth`, `authUsers` and `authRoles`, with the same
// records as in etcd. Every change increments the auth revision, except Enable, which changes no
// permission. A request carries the revision at which its user was authenticated, and all members
// reject a request whose revision is outdated.
//
// Writes are authorized on every member when their entries are applied
// (server/apply/auth_applier.h). Reads and other requests that bypass Raft are authorized by the
// member that receives them (api/rpc/authenticator.h).
//
// A few changes have a different result in etcd. kvorum's results must stay as released, so such
// requests are kept out of the Raft log instead (server/apply/etcd_differences.h).
//
// A token is revoked when its user is deleted or gets a new password. Simple tokens are dropped. A
// JWT cannot be dropped, so FindToken rejects it if its revision predates that change. Only the
// member that receives a request makes this check: applying an entry must not depend on it.
//
// Threads: Load runs before the stages start or on the apply stage. All mutations run on the apply
// stage, and queries on any thread. Follows etcd server/auth/store.go,
// server/storage/schema/auth*.go.

#include <absl/base/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/threads/sharded_mutex.h"
#include "mvcc/backend/backend.h"
#include "proto/auth.pb.h"
#include "proto/raft_internal.pb.h"
#include "proto/rpc.pb.h"
#include "server/auth/key_ranges.h"
#include "server/auth/permission_tree.h"
#include "server/auth/token_provider.h"
#include "server/errors.h"

namespace kvorum::server {

// The name of the superuser and of its role.
inline constexpr std::string_view kRootName = "root";

// Returns the user on whose behalf a request was proposed.
AuthInfo UserOf(const etcdserverpb::RequestHeader& header);

// Decodes the base64 password hash in a Raft entry. Accepts more encodings than etcd does.
bool DecodePasswordHash(const std::string& text, std::string* hash);

// Returns the index of the permission that a grant updates, or nullopt if the grant adds one. Like
// etcd, it considers only the first permission with the granted key.
std::optional<int> FindPermissionToUpdate(const authpb::Role& role,
                                          const authpb::Permission& granted);

class AuthStore {
 public:
  explicit AuthStore(std::unique_ptr<TokenProvider> tokens) : tokens_(std::move(tokens)) {}

  // Replaces all users and roles with those in `backend`. A user's tokens stay valid if the
  // password hash is unchanged. Returns DataLoss if a record does not parse.
  Status Load(mvcc::Backend& backend);

  // --- Mutations. A mutation that fails changes nothing. ---

  // Requires a user root that has the role root. Does nothing if authentication is already enabled.
  Error Enable(mvcc::Batch& batch);
  void Disable(mvcc::Batch& batch);

  // Requests carry passwords as base64-encoded hashes.
  Error AddUser(const etcdserverpb::AuthUserAddRequest& request, mvcc::Batch& batch);
  Error DeleteUser(const etcdserverpb::AuthUserDeleteRequest& request, mvcc::Batch& batch);
  Error ChangePassword(const etcdserverpb::AuthUserChangePasswordRequest& request,
                       mvcc::Batch& batch);
  Error GrantRole(const etcdserverpb::AuthUserGrantRoleRequest& request, mvcc::Batch& batch);
  Error RevokeRole(const etcdserverpb::AuthUserRevokeRoleRequest& request, mvcc::Batch& batch);

  Error AddRole(const etcdserverpb::AuthRoleAddRequest& request, mvcc::Batch& batch);
  Error DeleteRole(const etcdserverpb::AuthRoleDeleteRequest& request, mvcc::Batch& batch);
  Error GrantPermission(const etcdserverpb::AuthRoleGrantPermissionRequest& request,
                        mvcc::Batch& batch);
  Error RevokePermission(const etcdserverpb::AuthRoleRevokePermissionRequest& request,
                         mvcc::Batch& batch);

  // Issues the token for the login entry at `index`. The password must already be verified.
  Error Authenticate(const etcdserverpb::InternalAuthenticateRequest& request, Index index,
                     std::string* token);

  // --- Queries ---

  bool enabled() const { return enabled_.load(std::memory_order_acquire); }
  uint64_t revision() const { return revision_.load(std::memory_order_acquire); }

  TokenProvider& tokens() const { return *tokens_; }
  // Resolves a client's token, with or without a "Bearer " prefix, to its user. Returns
  // kInvalidAuthToken for an invalid token and kAuthOldRevision for a revoked JWT.
  Error FindToken(std::string_view token, AuthInfo* user) const;
  // Returns true if the user was deleted or got a new password after `user.revision`, or may have.
  bool PredatesPassword(const AuthInfo& user) const;
  // Returns the index that this member must have applied before it can know the token.
  Index EntryOfToken(std::string_view token) const;

  // Return kOk if `user` may read or write the range, or if authentication is disabled. Ranges are
  // given as in KeyRanges.
  Error MayRead(const AuthInfo& user, std::string_view key, std::string_view end) const;
  Error MayWrite(const AuthInfo& user, std::string_view key, std::string_view end) const;
  // Returns true if a previously authorized user is now denied read access to the range.
  bool IsReadRevoked(const std::string& username, std::string_view key, std::string_view end) const;
  // Returns kOk if `user` has the root role or authentication is disabled. Ignores the revision.
  Error MayAdminister(const AuthInfo& user) const;

  bool HasRole(std::string_view user, std::string_view role) const;

  // These two return the names in sorted order.
  std::vector<std::string> Users() const;
  std::vector<std::string> Roles() const;
  std::optional<authpb::User> FindUser(std::string_view name) const;
  std::optional<authpb::Role> FindRole(std::string_view name) const;

  // Returns a digest of the revision, users and roles, in constant time. It omits the
  // password hashes: each member of etcd 3.4 and earlier salted them itself, and any peer can read
  // the digest. It also omits the order of a role's permissions, which etcd may sort differently.
  uint64_t Digest() const;
  // Returns the number of entries in the permission cache.
  size_t cached_permission_sets() const;

 private:
  // The permissions of one user for one kind of access.
  struct Access {
    KeyRanges ranges;
    std::vector<const authpb::Permission*> permissions;  // Point into `roles_`, in etcd's order.
    std::optional<PermissionTree> tree;                  // Built for the first reversed range.
  };
  struct Permitted {
    Access reads;
    Access writes;
  };

  Error May(const AuthInfo& user, Access Permitted::* what, std::string_view key,
            std::string_view end) const;
  // Returns nullopt if the decision needs permissions that are not cached yet.
  std::optional<Error> Decide(const std::string& username, Access Permitted::* what,
                              std::string_view key, std::string_view end) const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  Error FillCacheAndDecide(const std::string& username, Access Permitted::* what,
                           std::string_view key, std::string_view end) const;
  Permitted& PermittedTo(const std::string& username, const authpb::User& user) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  static uint64_t DigestOf(std::string_view name, const authpb::User& user);
  static uint64_t DigestOf(std::string_view name, const authpb::Role& role);

  void Put(const authpb::User& user, mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Put(const authpb::Role& role, mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Increments the auth revision and clears the permission cache. Called last in each mutation.
  void CountChange(mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::unique_ptr<TokenProvider> tokens_;
  std::atomic<bool> enabled_ = false;
  std::atomic<uint64_t> revision_ = 1;

  mutable ShardedMutex mutex_;
  std::map<std::string, authpb::User, std::less<>> users_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, authpb::Role, std::less<>> roles_ ABSL_GUARDED_BY(mutex_);
  // The sums of DigestOf over `users_` and over `roles_`.
  uint64_t users_digest_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t roles_digest_ ABSL_GUARDED_BY(mutex_) = 0;
  // For each user in `users_`, the oldest revision at which this member knows that the user had the
  // current password. It is not persisted, because the records must stay identical to etcd's.
  std::map<std::string, uint64_t, std::less<>> password_revisions_ ABSL_GUARDED_BY(mutex_);
  // The permission cache, which is filled on demand and cleared by every change. Users with the
  // same roles share an entry.
  struct PermissionCache {
    std::map<std::vector<std::string>, Permitted> by_roles;
    std::map<std::string, Permitted*, std::less<>> by_user;
  };
  mutable PermissionCache permitted_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
