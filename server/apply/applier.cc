#include "server/apply/applier.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <iterator>
#include <vector>

namespace kvorum::server {
namespace {

using etcdserverpb::InternalRaftRequest;
using google::protobuf::internal::WireFormatLite;

// Maps each request field that can be applied to its kind, the most frequent first.
struct AppliedField {
  int number;
  bool (InternalRaftRequest::*is_set)() const;
  RequestKind kind;
};
constexpr AppliedField kAppliedFields[] = {
    {InternalRaftRequest::kPutFieldNumber, &InternalRaftRequest::has_put, RequestKind::kPut},
    {InternalRaftRequest::kTxnFieldNumber, &InternalRaftRequest::has_txn, RequestKind::kTxn},
    {InternalRaftRequest::kDeleteRangeFieldNumber, &InternalRaftRequest::has_delete_range,
     RequestKind::kDeleteRange},
    {InternalRaftRequest::kRangeFieldNumber, &InternalRaftRequest::has_range, RequestKind::kRange},
    {InternalRaftRequest::kCompactionFieldNumber, &InternalRaftRequest::has_compaction,
     RequestKind::kCompaction},
    {InternalRaftRequest::kLeaseGrantFieldNumber, &InternalRaftRequest::has_lease_grant,
     RequestKind::kLeaseGrant},
    {InternalRaftRequest::kLeaseRevokeFieldNumber, &InternalRaftRequest::has_lease_revoke,
     RequestKind::kLeaseRevoke},
    {InternalRaftRequest::kLeaseCheckpointFieldNumber, &InternalRaftRequest::has_lease_checkpoint,
     RequestKind::kLeaseCheckpoint},
    {InternalRaftRequest::kAlarmFieldNumber, &InternalRaftRequest::has_alarm, RequestKind::kAlarm},
    {InternalRaftRequest::kClusterVersionSetFieldNumber,
     &InternalRaftRequest::has_cluster_version_set, RequestKind::kClusterVersionSet},
    {InternalRaftRequest::kClusterMemberAttrSetFieldNumber,
     &InternalRaftRequest::has_cluster_member_attr_set, RequestKind::kMemberAttrSet},
    {InternalRaftRequest::kDowngradeInfoSetFieldNumber,
     &InternalRaftRequest::has_downgrade_info_set, RequestKind::kDowngradeInfoSet},
    {InternalRaftRequest::kAuthEnableFieldNumber, &InternalRaftRequest::has_auth_enable,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthDisableFieldNumber, &InternalRaftRequest::has_auth_disable,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthUserAddFieldNumber, &InternalRaftRequest::has_auth_user_add,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthUserDeleteFieldNumber, &InternalRaftRequest::has_auth_user_delete,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthUserChangePasswordFieldNumber,
     &InternalRaftRequest::has_auth_user_change_password, RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthUserGrantRoleFieldNumber,
     &InternalRaftRequest::has_auth_user_grant_role, RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthUserRevokeRoleFieldNumber,
     &InternalRaftRequest::has_auth_user_revoke_role, RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthRoleAddFieldNumber, &InternalRaftRequest::has_auth_role_add,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthRoleDeleteFieldNumber, &InternalRaftRequest::has_auth_role_delete,
     RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthRoleGrantPermissionFieldNumber,
     &InternalRaftRequest::has_auth_role_grant_permission, RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthRoleRevokePermissionFieldNumber,
     &InternalRaftRequest::has_auth_role_revoke_permission, RequestKind::kAuthChange},
    {InternalRaftRequest::kAuthStatusFieldNumber, &InternalRaftRequest::has_auth_status,
     RequestKind::kWithoutEffect},
    {InternalRaftRequest::kAuthenticateFieldNumber, &InternalRaftRequest::has_authenticate,
     RequestKind::kAuthenticate},
    {InternalRaftRequest::kAuthUserListFieldNumber, &InternalRaftRequest::has_auth_user_list,
     RequestKind::kWithoutEffect},
    {InternalRaftRequest::kAuthUserGetFieldNumber, &InternalRaftRequest::has_auth_user_get,
     RequestKind::kWithoutEffect},
    {InternalRaftRequest::kAuthRoleListFieldNumber, &InternalRaftRequest::has_auth_role_list,
     RequestKind::kWithoutEffect},
    {InternalRaftRequest::kAuthRoleGetFieldNumber, &InternalRaftRequest::has_auth_role_get,
     RequestKind::kWithoutEffect},
    {InternalRaftRequest::kDowngradeVersionTestFieldNumber,
     &InternalRaftRequest::has_downgrade_version_test, RequestKind::kWithoutEffect},
};

}  // namespace

RequestKind KindOf(const InternalRaftRequest& request) {
  for (const AppliedField& field : kAppliedFields) {
    if ((request.*field.is_set)()) return field.kind;
  }
  return RequestKind::kNone;
}

Operation OperationOf(RequestKind kind) {
  switch (kind) {
    case RequestKind::kPut:
      return Operation::kPut;
    case RequestKind::kDeleteRange:
      return Operation::kDeleteRange;
    case RequestKind::kTxn:
      return Operation::kTxn;
    case RequestKind::kRange:
      return Operation::kRange;
    case RequestKind::kCompaction:
      return Operation::kCompaction;
    case RequestKind::kLeaseGrant:
      return Operation::kLeaseGrant;
    case RequestKind::kLeaseRevoke:
      return Operation::kLeaseRevoke;
    case RequestKind::kLeaseCheckpoint:
      return Operation::kLeaseCheckpoint;
    case RequestKind::kAlarm:
      return Operation::kAlarm;
    case RequestKind::kClusterVersionSet:
      return Operation::kClusterVersionSet;
    case RequestKind::kMemberAttrSet:
      return Operation::kClusterMemberAttrSet;
    default:
      return Operation::kOther;
  }
}

RequestKind KindOfSerialized(std::string_view request) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(request.data()),
                                            static_cast<int>(request.size()));
  while (const uint32_t tag = in.ReadTag()) {
    const int number = WireFormatLite::GetTagFieldNumber(tag);
    if (number != InternalRaftRequest::kHeaderFieldNumber &&
        number != InternalRaftRequest::kIDFieldNumber) {
      const auto* const field = std::ranges::find(kAppliedFields, number, &AppliedField::number);
      return field == std::end(kAppliedFields) ? RequestKind::kNone : field->kind;
    }
    if (!WireFormatLite::SkipField(&in, tag)) break;
  }
  return RequestKind::kNone;
}

std::string FieldNameOf(const etcdserverpb::InternalRaftRequest& request) {
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  request.GetReflection()->ListFields(request, &fields);
  for (const auto* field : fields) {
    if (field->name() != "header" && field->name() != "ID") return std::string(field->name());
  }
  return "";
}

}  // namespace kvorum::server
