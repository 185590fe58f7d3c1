#include "features/audit/subject.h"

#include <absl/strings/str_join.h>

#include <initializer_list>
#include <utility>
#include <variant>

#include "base/strings.h"
#include "server/member.h"

namespace kvorum::audit {
namespace {

using etcdserverpb::InternalRaftRequest;

template <typename Request>
void AddRead(const Request& request, std::vector<KeyOp>* ops) {
  ops->push_back({.key = request.key(), .range_end = request.range_end()});
}

void AddPut(const etcdserverpb::PutRequest& put, std::vector<KeyOp>* ops) {
  if (put.prev_kv()) ops->push_back({.key = put.key()});
  ops->push_back({.kind = KeyOp::Kind::kPut, .key = put.key(), .lease = put.lease()});
}

void AddDelete(const etcdserverpb::DeleteRangeRequest& request,
               const etcdserverpb::DeleteRangeResponse* response, std::vector<KeyOp>* ops) {
  if (request.prev_kv()) AddRead(request, ops);
  if (response != nullptr && response->deleted() == 0) return;
  const bool counted = response != nullptr && !request.range_end().empty();
  ops->push_back({.kind = KeyOp::Kind::kDelete,
                  .key = request.key(),
                  .range_end = request.range_end(),
                  .deleted = counted ? response->deleted() : 0});
}

void AddTxn(const etcdserverpb::TxnRequest& txn, const etcdserverpb::TxnResponse* response,
            std::vector<KeyOp>* ops) {
  for (const etcdserverpb::Compare& compare : txn.compare()) AddRead(compare, ops);
  for (const bool success : {true, false}) {
    if (response != nullptr && response->succeeded() != success) continue;
    const auto& branch = success ? txn.success() : txn.failure();
    for (int i = 0; i < branch.size(); ++i) {
      const etcdserverpb::RequestOp& op = branch[i];
      const etcdserverpb::ResponseOp* const result =
          response == nullptr ? nullptr : &response->responses(i);
      if (op.has_request_range()) {
        AddRead(op.request_range(), ops);
      } else if (op.has_request_put()) {
        AddPut(op.request_put(), ops);
      } else if (op.has_request_delete_range()) {
        AddDelete(op.request_delete_range(),
                  result == nullptr ? nullptr : &result->response_delete_range(), ops);
      } else if (op.has_request_txn()) {
        AddTxn(op.request_txn(), result == nullptr ? nullptr : &result->response_txn(), ops);
      }
    }
  }
}

template <typename Response>
const Response* ResponseOf(const server::ApplyResult* applied) {
  return applied == nullptr ? nullptr : std::get_if<Response>(&applied->response);
}

Subject WithFields(std::string_view method,
                   std::initializer_list<std::pair<std::string_view, std::string_view>> fields) {
  Subject subject{.method = method};
  for (const auto& [name, value] : fields) AppendNameField(&subject.fields, name, value);
  return subject;
}

Subject AuthSubject(const InternalRaftRequest& request) {
  constexpr std::string_view kUser = "target_user";
  constexpr std::string_view kRole = "role";
  if (request.has_auth_user_add()) {
    return WithFields("UserAdd", {{kUser, request.auth_user_add().name()}});
  }
  if (request.has_auth_user_delete()) {
    return WithFields("UserDelete", {{kUser, request.auth_user_delete().name()}});
  }
  if (request.has_auth_user_change_password()) {
    return WithFields("UserChangePassword", {{kUser, request.auth_user_change_password().name()}});
  }
  if (request.has_auth_user_grant_role()) {
    const auto& grant = request.auth_user_grant_role();
    return WithFields("UserGrantRole", {{kUser, grant.user()}, {kRole, grant.role()}});
  }
  if (request.has_auth_user_revoke_role()) {
    const auto& revoke = request.auth_user_revoke_role();
    return WithFields("UserRevokeRole", {{kUser, revoke.name()}, {kRole, revoke.role()}});
  }
  if (request.has_auth_role_add()) {
    return WithFields("RoleAdd", {{kRole, request.auth_role_add().name()}});
  }
  if (request.has_auth_role_delete()) {
    return WithFields("RoleDelete", {{kRole, request.auth_role_delete().role()}});
  }
  if (request.has_auth_role_grant_permission()) {
    const auto& grant = request.auth_role_grant_permission();
    return WithFields("RoleGrantPermission",
                      {{kRole, grant.name()},
                       {"permission", authpb::Permission::Type_Name(grant.perm().permtype())},
                       {"key", grant.perm().key()},
                       {"range_end", grant.perm().range_end()}});
  }
  if (request.has_auth_role_revoke_permission()) {
    const auto& revoke = request.auth_role_revoke_permission();
    return WithFields(
        "RoleRevokePermission",
        {{kRole, revoke.role()}, {"key", revoke.key()}, {"range_end", revoke.range_end()}});
  }
  return {.method = request.has_auth_enable() ? "AuthEnable" : "AuthDisable"};
}

Subject GrantSubject(const etcdserverpb::LeaseGrantRequest& grant,
                     const server::ApplyResult* applied) {
  Subject subject{.method = "LeaseGrant"};
  AppendLeaseField(&subject.fields, grant.id());
  const auto* const granted = ResponseOf<etcdserverpb::LeaseGrantResponse>(applied);
  StrAppend(&subject.fields, R"(,"ttl":)", granted != nullptr ? granted->ttl() : grant.ttl());
  return subject;
}

// The only revocation without a caller is the leader's, of an expired lease.
Subject RevokeSubject(const etcdserverpb::LeaseRevokeRequest& revoke,
                      const server::ApplyResult* applied) {
  Subject subject{.method = "LeaseExpire"};
  AppendLeaseField(&subject.fields, revoke.id());
  if (applied == nullptr) return subject;
  subject.ops.reserve(applied->revoked_keys.size());
  for (const std::string& key : applied->revoked_keys) {
    subject.ops.push_back({.kind = KeyOp::Kind::kDelete, .key = key});
  }
  return subject;
}

std::optional<Subject> AlarmSubject(const etcdserverpb::AlarmRequest& alarm) {
  if (alarm.action() == etcdserverpb::AlarmRequest::GET) return std::nullopt;
  return WithFields("Alarm",
                    {{"action", etcdserverpb::AlarmRequest::AlarmAction_Name(alarm.action())},
                     {"alarm", etcdserverpb::AlarmType_Name(alarm.alarm())},
                     {"member", HexId(alarm.memberid())}});
}

// Appends a URL without its user information, which can be a password or a token.
void AppendPeerUrl(std::string* out, std::string_view url) {
  if (const size_t slashes = url.find("://"); slashes != std::string_view::npos) {
    out->append(url.substr(0, slashes + 3));
    url.remove_prefix(slashes + 3);
    const size_t at = url.substr(0, url.find_first_of("/?#")).rfind('@');
    if (at != std::string_view::npos) url.remove_prefix(at + 1);
  }
  out->append(url);
}

}  // namespace

std::optional<Subject> SubjectOf(const InternalRaftRequest& request,
                                 const server::ApplyResult* applied) {
  std::vector<KeyOp> ops;
  switch (server::KindOf(request)) {
    case server::RequestKind::kRange:
      AddRead(request.range(), &ops);
      return Subject{.method = "Range", .ops = std::move(ops)};
    case server::RequestKind::kPut:
      AddPut(request.put(), &ops);
      return Subject{.method = "Put", .ops = std::move(ops)};
    case server::RequestKind::kDeleteRange:
      AddDelete(request.delete_range(), ResponseOf<etcdserverpb::DeleteRangeResponse>(applied),
                &ops);
      return Subject{.method = "DeleteRange", .ops = std::move(ops)};
    case server::RequestKind::kTxn:
      AddTxn(request.txn(), ResponseOf<etcdserverpb::TxnResponse>(applied), &ops);
      return Subject{.method = "Txn", .ops = std::move(ops)};
    case server::RequestKind::kCompaction:
      return Subject{.method = "Compact",
                     .fields = StrCat(R"(,"compact_revision":)", request.compaction().revision())};
    case server::RequestKind::kLeaseGrant:
      return GrantSubject(request.lease_grant(), applied);
    case server::RequestKind::kLeaseRevoke:
      return RevokeSubject(request.lease_revoke(), applied);
    case server::RequestKind::kAlarm:
      return AlarmSubject(request.alarm());
    case server::RequestKind::kAuthChange:
      return AuthSubject(request);
    case server::RequestKind::kDowngradeInfoSet:
      return WithFields("Downgrade", {{"version", request.downgrade_info_set().ver()}});
    case server::RequestKind::kNone:
    case server::RequestKind::kLeaseCheckpoint:
    case server::RequestKind::kClusterVersionSet:
    case server::RequestKind::kMemberAttrSet:
    case server::RequestKind::kAuthenticate:
    case server::RequestKind::kWithoutEffect:
      break;
  }
  return std::nullopt;
}

Subject SubjectOf(const etcdserverpb::TxnRequest& txn) {
  Subject subject{.method = "Txn"};
  AddTxn(txn, nullptr, &subject.ops);
  return subject;
}

Subject SubjectOf(const raftpb::ConfChange& change) {
  Subject subject = WithFields("MemberAdd", {{"member", HexId(change.node_id())}});
  if (change.type() == raftpb::ConfChangeRemoveNode) {
    subject.method = "MemberRemove";
    if (!change.context().empty()) AppendNameField(&subject.fields, "reason", change.context());
    return subject;
  }
  if (change.type() == raftpb::ConfChangeUpdateNode) subject.method = "MemberUpdate";
  if (change.type() == raftpb::ConfChangeAddLearnerNode) subject.fields += R"(,"learner":true)";
  const auto context = server::ParseConfChangeContext(change.context());
  if (!context.ok()) return subject;
  if (context->is_promote) {
    subject.method = "MemberPromote";
  } else {
    AppendNameField(&subject.fields, "peer_urls",
                    absl::StrJoin(context->member.peer_urls, ",", AppendPeerUrl));
  }
  return subject;
}

}  // namespace kvorum::audit
