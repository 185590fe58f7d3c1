// Implements CheckPermissions.
//
// Access rests on three kinds of grants: authentication is disabled, a user has a role, and a role
// has a permission. A grant is certainly absent during an operation only if every request that may
// have made it was acknowledged, and was followed by an acknowledged revocation before the
// operation began. Otherwise the check assumes that the grant was in effect.

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "tests/sim/check/history_checks.h"
#include "tests/sim/check/kv_model.h"
#include "tests/sim/check/ledger.h"
#include "tests/sim/check/lock_keys.h"
#include "tests/sim/check/outcomes.h"

namespace kvorum::sim {
namespace {

using PermissionGrant = etcdserverpb::AuthRoleGrantPermissionRequest;
using RoleGrant = etcdserverpb::AuthUserGrantRoleRequest;

// Greater than every key that the workload uses.
constexpr char kBeyondAllKeys[] = "\xff\xff\xff\xff\xff\xff\xff\xff";

// Access to the keys in [first, end).
struct KeyAccess {
  KeyAccess(bool is_write, const std::string& key, const std::string& range_end)
      : write(is_write), first(key), end(range_end) {
    const mvcc::KeyRange range{key, range_end};
    if (range.single()) end = key + '\0';
    if (range.unbounded()) end = kBeyondAllKeys;
  }

  bool write;
  std::string first;
  std::string end;
};

std::vector<KeyAccess> AccessesOf(const etcdserverpb::TxnRequest& txn) {
  std::vector<KeyAccess> accesses;
  const auto add_compares = [&accesses](const etcdserverpb::TxnRequest& request) {
    for (const auto& compare : request.compare()) {
      accesses.emplace_back(false, compare.key(), compare.range_end());
    }
  };
  const auto add_write = [&accesses](const std::string& key, const std::string& end, bool reads) {
    accesses.emplace_back(true, key, end);
    if (reads) accesses.emplace_back(false, key, end);
  };
  add_compares(txn);
  for (const etcdserverpb::RequestOp* const op : AllOps(txn)) {
    if (op->has_request_txn()) add_compares(op->request_txn());
    if (op->has_request_range()) {
      accesses.emplace_back(false, op->request_range().key(), op->request_range().range_end());
    }
    if (op->has_request_put()) add_write(op->request_put().key(), "", op->request_put().prev_kv());
    if (op->has_request_delete_range()) {
      const auto& request = op->request_delete_range();
      add_write(request.key(), request.range_end(), request.prev_kv());
    }
  }
  return accesses;
}

// Returns true if `revocation` undoes `grant`, which is null for the initial, disabled state.
bool Undoes(const Operation& revocation, const Operation* grant) {
  if (grant == nullptr || grant->request_as<etcdserverpb::AuthDisableRequest>() != nullptr) {
    return revocation.request_as<etcdserverpb::AuthEnableRequest>() != nullptr;
  }
  const auto* const deleted_role = revocation.request_as<etcdserverpb::AuthRoleDeleteRequest>();
  if (const auto* const role = grant->request_as<RoleGrant>()) {
    const auto* const revoked = revocation.request_as<etcdserverpb::AuthUserRevokeRoleRequest>();
    const auto* const deleted_user = revocation.request_as<etcdserverpb::AuthUserDeleteRequest>();
    return (revoked != nullptr && revoked->name() == role->user() &&
            revoked->role() == role->role()) ||
           (deleted_user != nullptr && deleted_user->name() == role->user()) ||
           (deleted_role != nullptr && deleted_role->role() == role->role());
  }
  const PermissionGrant& permission = *grant->request_as<PermissionGrant>();
  const auto* const revoked =
      revocation.request_as<etcdserverpb::AuthRoleRevokePermissionRequest>();
  return (revoked != nullptr && revoked->role() == permission.name() &&
          revoked->key() == permission.perm().key() &&
          revoked->range_end() == permission.perm().range_end()) ||
         (deleted_role != nullptr && deleted_role->role() == permission.name());
}

// Returns true for the requests that change users, roles or the state of authentication.
bool ChangesAuth(const Operation& operation) {
  const std::string_view type = operation.request->GetDescriptor()->name();
  return type.starts_with("Auth") && type != "AuthenticateRequest" && type != "AuthStatusRequest" &&
         !type.ends_with("GetRequest") && !type.ends_with("ListRequest");
}

class PermissionCheck {
 public:
  PermissionCheck(const History& history, const Ledger& ledger)
      : history_(history), ledger_(ledger) {}

  Violations Run() {
    for (const Operation& operation : history_.operations()) {
      if (ChangesAuth(operation) && !WasRejected(operation)) changes_.push_back(&operation);
    }
    disabled_.push_back(GrantBy(nullptr));
    for (const Operation* const change : changes_) {
      if (change->request_as<etcdserverpb::AuthDisableRequest>() != nullptr) {
        disabled_.push_back(GrantBy(change));
      } else if (const auto* const role = change->request_as<RoleGrant>()) {
        roles_[role->user()].push_back(GrantBy(change));
      } else if (const auto* const permission = change->request_as<PermissionGrant>()) {
        permissions_[permission->name()].push_back(GrantBy(change));
      }
    }
    for (const Operation& operation : history_.operations()) Check(operation);
    return std::move(found_);
  }

 private:
  // A grant may be in effect between these moments.
  struct Grant {
    const Operation* operation = nullptr;
    Moment from;
    Moment until = kNever;
  };
  // The moments between which an operation was authorized.
  struct Window {
    Moment from;
    Moment until;

    bool Overlaps(const Grant& grant) const { return grant.from < until && from < grant.until; }
  };

  Grant GrantBy(const Operation* operation) const {
    Grant grant{.operation = operation, .from = operation != nullptr ? operation->begin : Moment()};
    if (operation != nullptr && !operation->succeeded()) return grant;
    for (const Operation* const later : changes_) {
      if (!later->succeeded() || (operation != nullptr && later->begin < operation->end)) continue;
      if (Undoes(*later, operation) || (operation != nullptr && Replaces(*later, *operation))) {
        grant.until = std::min(grant.until, later->end);
      }
    }
    return grant;
  }

  // A permission replaces the role's permission for the same range. etcd may keep both if the role
  // has another range that starts at the same key.
  bool Replaces(const Operation& later, const Operation& earlier) const {
    const auto* const old = earlier.request_as<PermissionGrant>();
    const auto starts_alike = [old](const PermissionGrant* other) {
      return other != nullptr && other->name() == old->name() &&
             other->perm().key() == old->perm().key();
    };
    if (old == nullptr || !starts_alike(later.request_as<PermissionGrant>())) return false;
    return std::ranges::none_of(changes_, [&](const Operation* change) {
      const auto* const other = change->request_as<PermissionGrant>();
      return starts_alike(other) && other->perm().range_end() != old->perm().range_end();
    });
  }

  // A member authorizes watches and serializable reads by its own state. That state is at least as
  // new as the revisions which the member has returned before.
  Moment StaleStart(const Operation& operation) {
    const MemberId member = operation.caller.member;
    const SeenRevisions& seen = seen_.try_emplace(member, history_, member).first->second;
    const int64_t revision =
        std::min(seen.Before(operation.begin).revision, ledger_.last_revision());
    return revision > Ledger::kFirstRevision ? ledger_.applied_at(revision) : Moment();
  }

  void Check(const Operation& operation) {
    if (const auto* const watch = operation.request_as<etcdserverpb::WatchCreateRequest>()) {
      for (const auto& [at, message] : operation.stream) {
        const auto& response = dynamic_cast<const etcdserverpb::WatchResponse&>(*message);
        if (!response.created() || response.canceled()) continue;
        Require(operation, {StaleStart(operation), at},
                {{false, watch->key(), watch->range_end()}});
      }
    }
    if (!operation.succeeded()) return;
    Window window{operation.begin, operation.end};
    if (const std::optional<etcdserverpb::TxnRequest> txn = RequestAsTxn(operation)) {
      if (IsSerializableRead(*txn)) window.from = StaleStart(operation);
      Require(operation, window, AccessesOf(*txn));
    } else if (const std::optional<std::string> name = ContendedName(operation)) {
      const auto* const lock = operation.response_as<v3lockpb::LockResponse>();
      const auto* const won = operation.response_as<v3electionpb::CampaignResponse>();
      Require(operation, window,
              {{false, FirstLockKey(*name), EndOfLockKeys(*name)},
               {true, lock != nullptr ? lock->key() : won->leader().key(), ""}});
    } else if (ChangesAuth(operation) && !MayDoAnything(operation.caller.user, window)) {
      found_.push_back({"permission", StrCat(Describe(operation), "\nits user is not root")});
    }
  }

  bool MayDoAnything(const std::string& user, const Window& window) {
    const auto overlaps = [&window](const Grant& grant) { return window.Overlaps(grant); };
    return std::ranges::any_of(disabled_, overlaps) ||
           std::ranges::any_of(roles_[user], [&](const Grant& grant) {
             return overlaps(grant) && grant.operation->request_as<RoleGrant>()->role() == "root";
           });
  }

  // Returns the access that `user` may have had, ordered by the first key.
  std::vector<KeyAccess> Permitted(const std::string& user, const Window& window) {
    std::vector<KeyAccess> permitted;
    for (const Grant& role : roles_[user]) {
      if (!window.Overlaps(role)) continue;
      for (const Grant& grant : permissions_[role.operation->request_as<RoleGrant>()->role()]) {
        if (!window.Overlaps(grant)) continue;
        const authpb::Permission& permission =
            grant.operation->request_as<PermissionGrant>()->perm();
        if (permission.permtype() != authpb::Permission::WRITE) {
          permitted.emplace_back(false, permission.key(), permission.range_end());
        }
        if (permission.permtype() != authpb::Permission::READ) {
          permitted.emplace_back(true, permission.key(), permission.range_end());
        }
      }
    }
    std::sort(permitted.begin(), permitted.end(),
              [](const KeyAccess& a, const KeyAccess& b) { return a.first < b.first; });
    return permitted;
  }

  void Require(const Operation& operation, const Window& window,
               const std::vector<KeyAccess>& accesses) {
    if (MayDoAnything(operation.caller.user, window)) return;
    const std::vector<KeyAccess> permitted = Permitted(operation.caller.user, window);
    for (const KeyAccess& access : accesses) {
      std::string uncovered = access.first;
      for (const KeyAccess& range : permitted) {
        if (range.write != access.write || range.first > uncovered) continue;
        uncovered = std::max(uncovered, range.end);
      }
      if (uncovered >= access.end) continue;
      found_.push_back(
          {"permission", StrCat(Describe(operation), "\nits user may not ",
                                access.write ? "write" : "read", " the key ", uncovered)});
      return;
    }
  }

  const History& history_;
  const Ledger& ledger_;
  std::vector<const Operation*> changes_;  // Acknowledged or indeterminate.
  std::vector<Grant> disabled_;
  std::map<std::string, std::vector<Grant>> roles_;        // By user.
  std::map<std::string, std::vector<Grant>> permissions_;  // By role.
  std::map<MemberId, SeenRevisions> seen_;
  Violations found_;
};

}  // namespace

Violations CheckPermissions(const History& history, const Ledger& ledger) {
  return PermissionCheck(history, ledger).Run();
}

}  // namespace kvorum::sim
