#include "server/auth/older_checks.h"

#include <algorithm>
#include <string>

namespace kvorum::server {
namespace {

// Removes the parts of `txn` that a release with `difference` does not check.
void RemoveUnchecked(ReleaseDifference difference, etcdserverpb::TxnRequest* txn) {
  for (auto* const branch : {txn->mutable_success(), txn->mutable_failure()}) {
    for (etcdserverpb::RequestOp& op : *branch) {
      if (difference == ReleaseDifference::kRangeInTxn) {
        op.clear_request_range();
      } else if (difference == ReleaseDifference::kNestedTxn) {
        op.clear_request_txn();
      } else if (op.has_request_put()) {
        op.mutable_request_put()->clear_prev_kv();
        op.mutable_request_put()->clear_lease();
      } else if (op.has_request_txn()) {
        RemoveUnchecked(difference, op.mutable_request_txn());
      }
    }
  }
}

bool HasWriteOnlyRange(const AuthStore& auth, const std::string& name) {
  const std::optional<authpb::User> user = auth.FindUser(name);
  if (!user) return false;
  for (const std::string& role_name : user->roles()) {
    const authpb::Role role = auth.FindRole(role_name).value_or(authpb::Role());
    for (const authpb::Permission& permission : role.keypermission()) {
      if (permission.permtype() == authpb::Permission::WRITE &&
          auth.IsReadRevoked(name, permission.key(), permission.range_end())) {
        return true;
      }
    }
  }
  return false;
}

bool HasPutOp(const etcdserverpb::TxnRequest& txn, bool at_any_depth) {
  const auto puts = [at_any_depth](const etcdserverpb::RequestOp& op) {
    return op.has_request_put() ||
           (at_any_depth && op.has_request_txn() && HasPutOp(op.request_txn(), at_any_depth));
  };
  return std::ranges::any_of(txn.success(), puts) || std::ranges::any_of(txn.failure(), puts);
}

}  // namespace

std::optional<ReleaseDifference> OlderEtcdPermits(const etcdserverpb::TxnRequest& txn,
                                                  const Permissions& user) {
  if (!HasWrite(txn) || user.MayTxn(txn) == Error::kOk) return std::nullopt;
  etcdserverpb::TxnRequest checked = txn;
  for (const ReleaseDifference difference :
       {ReleaseDifference::kRangeInTxn, ReleaseDifference::kPutInTxn,
        ReleaseDifference::kNestedTxn}) {
    RemoveUnchecked(difference, &checked);
    if (user.MayTxn(checked) == Error::kOk) return difference;
  }
  return std::nullopt;
}

bool HasWrite(const etcdserverpb::TxnRequest& txn) {
  const auto writes = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_put() || op.has_request_delete_range() ||
           (op.has_request_txn() && HasWrite(op.request_txn()));
  };
  return std::ranges::any_of(txn.success(), writes) || std::ranges::any_of(txn.failure(), writes);
}

bool HasOnlyNestedPuts(const etcdserverpb::TxnRequest& txn) {
  return !HasPutOp(txn, /*at_any_depth=*/false) && HasPutOp(txn, /*at_any_depth=*/true);
}

ClusterUsage UsageOf(const AuthStore& auth) {
  for (const std::string& name : auth.Users()) {
    if (HasWriteOnlyRange(auth, name)) return {.auth_enabled = true, .write_only_user = name};
  }
  return {.auth_enabled = auth.enabled(), .write_only_user = ""};
}

}  // namespace kvorum::server
