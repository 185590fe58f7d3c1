#pragma once
// AuthStore: users, roles, what they permit, and whether authentication is on; as the applied log
// says.
//
// Kept in memory and in the buckets `auth`, `authUsers` and `authRoles`, row by row as etcd's
// members keep them. Each change counts the revision up, but for Enable, which changes no
// permission. A request carries the revision that its user was known at: one of an older revision
// is refused by every member alike.
//
// Writes are let through or refused where their entries are applied, on all members alike
// (server/apply/auth_applier.h); reads, and calls that are not logged, by the member that is asked
// (api/grpc/authenticator.h).
//
// A few changes have another result in etcd. Those results must stay as released, so such requests
// are kept out of the Raft log instead (server/apply/divergence.h).
//
// A token is revoked when its user is deleted or gets a new password. Simple tokens are dropped. A
// JWT cannot be dropped, so FindToken rejects it if its revision predates that change. Only the
// member that receives a request makes this check: applying an entry must not depend on it.
//
// Threads: Load before the stages start or, like all changes, on the apply stage; the rest on any.
// Follows etcd server/auth/store.go, server/storage/schema/auth*.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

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
#include "mvcc/backend/backend.h"
#include "proto/auth.pb.h"
#include "proto/raft_internal.pb.h"
#include "proto/rpc.pb.h"
#include "server/auth/key_ranges.h"
#include "server/auth/permission_tree.h"
#include "server/auth/token_provider.h"
#include "server/errors.h"

namespace kvorum::server {

// The user and the role that may do everything.
inline constexpr std::string_view kRootName = "root";

// Returns the user on whose behalf a request was proposed.
AuthInfo UserOf(const etcdserverpb::RequestHeader& header);

// Decodes the base64 of a logged password hash. Accepts more spellings than etcd does.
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

  // --- Changes. On an error nothing has changed. ---

  // On already: nothing happens. Needs a user root that has the role root.
  Error Enable(mvcc::Batch& batch);
  void Disable(mvcc::Batch& batch);

  // Passwords come as the base64 of their hash.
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

  // Gives a user that has shown its password the token that its login's entry stands for.
  Error Authenticate(const etcdserverpb::InternalAuthenticateRequest& request, Index index,
                     std::string* token);

  // --- Questions ---

  bool enabled() const { return enabled_.load(std::memory_order_acquire); }
  uint64_t revision() const { return revision_.load(std::memory_order_acquire); }

  TokenProvider& tokens() const { return *tokens_; }
  // Whose token it is, as a client sends it, with "Bearer" before it or without. kInvalidAuthToken:
  // nobody's. Returns kAuthOldRevision for a revoked JWT.
  Error FindToken(std::string_view token, AuthInfo* user) const;
  // The entry of the log that has to be applied before this member can know the token.
  Index EntryOfToken(std::string_view token) const;

  // Whether `user` may do this; always while authentication is off. Intervals as in KeyRanges.
  Error MayRead(const AuthInfo& user, std::string_view key, std::string_view end) const;
  Error MayWrite(const AuthInfo& user, std::string_view key, std::string_view end) const;
  // Whether a user who was let in at some time may not read these keys now.
  bool IsReadRevoked(const std::string& username, std::string_view key, std::string_view end) const;
  // Everything, that is: whatever the revision.
  Error MayAdminister(const AuthInfo& user) const;

  bool HasRole(std::string_view user, std::string_view role) const;

  // Names, sorted.
  std::vector<std::string> Users() const;
  std::vector<std::string> Roles() const;
  std::optional<authpb::User> FindUser(std::string_view name) const;
  std::optional<authpb::Role> FindRole(std::string_view name) const;

 private:
  // The permissions of one user for one kind of access.
  struct Access {
    bool Permits(std::string_view key, std::string_view end);

    KeyRanges ranges;
    std::vector<const authpb::Permission*> permissions;  // Point into `roles_`, in etcd's order.
    std::optional<PermissionTree> tree;                  // Built for the first reversed range.
  };
  struct Permitted {
    Access reads;
    Access writes;
  };

  // Returns true if the user was deleted or got a new password after `user.revision`, or may have.
  bool PredatesPassword(const AuthInfo& user) const;

  Error May(const AuthInfo& user, Access Permitted::*what, std::string_view key,
            std::string_view end) const;
  Permitted& PermittedTo(const authpb::User& user) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void Put(const authpb::User& user, mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Put(const authpb::Role& role, mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends each change.
  void CountChange(mvcc::Batch& batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::unique_ptr<TokenProvider> tokens_;
  std::atomic<bool> enabled_ = false;
  std::atomic<uint64_t> revision_ = 1;

  mutable absl::Mutex mutex_;
  std::map<std::string, authpb::User, std::less<>> users_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, authpb::Role, std::less<>> roles_ ABSL_GUARDED_BY(mutex_);
  // For each user in `users_`, the oldest revision at which this member knows that the user had the
  // current password. It is not persisted, because the records must stay identical to etcd's.
  std::map<std::string, uint64_t, std::less<>> password_revisions_ ABSL_GUARDED_BY(mutex_);
  // By user; made when first asked for, and anew after each change.
  mutable std::map<std::string, Permitted, std::less<>> permitted_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
