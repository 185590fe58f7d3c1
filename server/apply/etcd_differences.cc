#include "server/apply/etcd_differences.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "mvcc/boltfile/format.h"
#include "server/auth/permissions.h"
#include "server/go_sort.h"

namespace kvorum::server {
namespace {

metrics::Counter& divergent_entries_total = metrics::Default().AddCounter(
    "kvorum_divergent_entries_total",
    "Total number of applied Raft entries that etcd applies differently.");

// Every base64 decoder rejects this text.
constexpr char kInvalidBase64[] = "!";

// Returns true if Go's base64.StdEncoding decodes `text`: padding is required, and line breaks are
// the only characters that it skips.
bool IsGoBase64(std::string text) {
  std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
  if (text.size() % 4 != 0) return false;
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.pop_back();
  return std::ranges::all_of(text,
                             [](char c) { return absl::ascii_isalnum(c) || c == '+' || c == '/'; });
}

template <typename Range>
bool CollapseIfReversed(Range* range) {
  if (!IsReversedRange(range->key(), range->range_end())) return false;
  range->set_range_end(range->key());
  return true;
}

// Replaces each reversed range with [key, key). Both are empty, but etcd permits the latter exactly
// if the key is permitted. Returns true if there was a reversed range.
bool CollapseReversedRanges(etcdserverpb::TxnRequest* txn) {
  bool changed = false;
  for (etcdserverpb::Compare& compare : *txn->mutable_compare()) {
    changed |= CollapseIfReversed(&compare);
  }
  for (auto* const branch : {txn->mutable_success(), txn->mutable_failure()}) {
    for (etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_range()) {
        changed |= CollapseIfReversed(op.mutable_request_range());
      } else if (op.has_request_delete_range()) {
        changed |= CollapseIfReversed(op.mutable_request_delete_range());
      } else if (op.has_request_txn()) {
        changed |= CollapseReversedRanges(op.mutable_request_txn());
      }
    }
  }
  return changed;
}

bool HasReversedRange(const etcdserverpb::TxnRequest& txn) {
  const auto reversed = [](const auto& range) {
    return IsReversedRange(range.key(), range.range_end());
  };
  const auto in_op = [&](const etcdserverpb::RequestOp& op) {
    return reversed(op.request_range()) || reversed(op.request_delete_range()) ||
           (op.has_request_txn() && HasReversedRange(op.request_txn()));
  };
  return std::ranges::any_of(txn.compare(), reversed) ||
         std::ranges::any_of(txn.success(), in_op) || std::ranges::any_of(txn.failure(), in_op);
}

bool OnlyEtcdDenies(const etcdserverpb::InternalRaftRequest& request, const AuthStore& auth,
                    const Lessor& lessor) {
  if (!auth.enabled() || !HasReversedRange(request.txn())) return false;
  const AuthInfo user = UserOf(request.header());
  const Permissions permissions(auth, lessor, user);
  if (permissions.MayTxn(request.txn()) != Error::kPermissionDenied) return false;
  etcdserverpb::TxnRequest collapsed = request.txn();
  CollapseReversedRanges(&collapsed);
  return permissions.MayTxn(collapsed) == Error::kOk;
}

// Returns true if Go's sort and a stable sort produce different lists when `granted` is added.
bool EtcdReorders(const authpb::Role& role, const authpb::Permission& granted) {
  if (FindPermissionToUpdate(role, granted)) return false;
  std::vector<const authpb::Permission*> stable;
  for (const authpb::Permission& permission : role.keypermission()) stable.push_back(&permission);
  stable.push_back(&granted);
  std::vector<const authpb::Permission*> unstable = stable;
  const auto by_key = [](const auto* a, const auto* b) { return a->key() < b->key(); };
  std::ranges::stable_sort(stable, by_key);
  GoSort(std::span(unstable), by_key);
  return !std::ranges::equal(stable, unstable, [](const auto* a, const auto* b) {
    return a->range_end() == b->range_end() && a->permtype() == b->permtype();
  });
}

bool HasUnknownFields(const authpb::Permission& permission) {
  return !permission.GetReflection()->GetUnknownFields(permission).empty();
}

EtcdDifference DifferenceOfGrant(const etcdserverpb::AuthRoleGrantPermissionRequest& grant,
                                 const AuthStore& auth) {
  const std::optional<authpb::Role> role = auth.FindRole(grant.name());
  const authpb::Permission& granted = grant.perm();
  if (!role || !IsPermissionRange(granted.key(), granted.range_end())) return EtcdDifference::kNone;
  if (EtcdReorders(*role, granted)) return EtcdDifference::kPermissionOrder;
  const bool stored = HasUnknownFields(granted) && !FindPermissionToUpdate(*role, granted);
  return stored ? EtcdDifference::kUnknownPermissionFields : EtcdDifference::kNone;
}

bool OnlyEtcdRejectsHash(const etcdserverpb::AuthUserChangePasswordRequest& change,
                         const AuthStore& auth) {
  std::string decoded;
  if (IsGoBase64(change.hashedpassword()) ||
      !DecodePasswordHash(change.hashedpassword(), &decoded)) {
    return false;
  }
  const std::optional<authpb::User> user = auth.FindUser(change.name());
  return user && !user->options().no_password();
}

}  // namespace

EtcdDifference FindEtcdDifference(const etcdserverpb::InternalRaftRequest& request,
                                  const AuthStore& auth, const Lessor& lessor) {
  if (request.has_txn()) {
    return OnlyEtcdDenies(request, auth, lessor) ? EtcdDifference::kReversedRange
                                                 : EtcdDifference::kNone;
  }
  if (request.has_auth_role_grant_permission()) {
    return DifferenceOfGrant(request.auth_role_grant_permission(), auth);
  }
  if (request.has_auth_user_change_password() &&
      OnlyEtcdRejectsHash(request.auth_user_change_password(), auth)) {
    return EtcdDifference::kPasswordEncoding;
  }
  const size_t name_bytes =
      std::max(request.auth_user_add().name().size(), request.auth_role_add().name().size());
  return name_bytes > mvcc::boltfile::kKeyBytesMax ? EtcdDifference::kNameTooLong
                                                   : EtcdDifference::kNone;
}

std::string_view Explain(EtcdDifference difference) {
  static_assert(mvcc::boltfile::kKeyBytesMax == 32768);
  switch (difference) {
    case EtcdDifference::kNone:
      break;
    case EtcdDifference::kReversedRange:
      return "etcd denies this user a range of the txn whose range_end is less than its key";
    case EtcdDifference::kPermissionOrder:
      return "this grant would make etcd and kvorum order the role's permissions differently, "
             "because the role would have more than 12 permissions and some share a key; grant "
             "the permission through another role, or grant permissions in ascending key order";
    case EtcdDifference::kUnknownPermissionFields:
      return "the permission has unknown protobuf fields, which etcd does not store";
    case EtcdDifference::kPasswordEncoding:
      return "etcd rejects the password hash, which is not padded standard base64";
    case EtcdDifference::kNameTooLong:
      return "user or role name is longer than 32768 bytes, which no backup or snapshot can store";
  }
  return "";
}

bool Normalize(etcdserverpb::InternalRaftRequest* request) {
  // Without a user, no permission is checked, or the txn is rejected by every member.
  if (request->has_txn() && request->header().auth_revision() != 0) {
    return CollapseReversedRanges(request->mutable_txn());
  }
  if (request->has_auth_role_grant_permission() &&
      HasUnknownFields(request->auth_role_grant_permission().perm())) {
    request->mutable_auth_role_grant_permission()->mutable_perm()->DiscardUnknownFields();
    return true;
  }
  // The request is still proposed, because its result depends on the user's record.
  if (request->has_auth_user_change_password() &&
      !IsGoBase64(request->auth_user_change_password().hashedpassword())) {
    request->mutable_auth_user_change_password()->set_hashedpassword(kInvalidBase64);
    return true;
  }
  return false;
}

std::string SubjectOfDifference(const etcdserverpb::InternalRaftRequest& request) {
  constexpr size_t kLoggedNameBytes = 256;
  for (const std::string* name :
       {&request.auth_role_grant_permission().name(), &request.auth_user_change_password().name(),
        &request.auth_user_add().name(), &request.auth_role_add().name(),
        &request.header().username()}) {
    if (!name->empty()) return name->substr(0, kLoggedNameBytes);
  }
  return "";
}

void ReportDivergentEntries(const DivergentEntries& report) {
  LOG_ERROR("applied an entry that etcd applies differently; any etcd members now differ",
            {"index", report.index.value()}, {"request", report.request},
            {"subject", report.subject}, {"reason", report.reason},
            {"advice", "see \"Mixed clusters\" in docs/compatibility.md"});
  divergent_entries_total.Add(report.entries);
}

}  // namespace kvorum::server
