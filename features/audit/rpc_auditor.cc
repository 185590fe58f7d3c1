#include "features/audit/rpc_auditor.h"

#include <google/protobuf/descriptor.h>

#include <utility>

#include "api/wire/errors.h"
#include "base/strings.h"
#include "features/audit/audit_log.h"
#include "features/audit/denied_target.h"
#include "features/audit/key_filter.h"
#include "features/audit/subject.h"
#include "server/auth/auth_store.h"

namespace kvorum::audit {

namespace {

constexpr std::string_view kLoginMethod = "Authenticate";

// Parses the request of an RPC into the field of `*parsed` that has its type. Returns false if
// there is no such field, or the request is malformed.
bool ParseAsRaftRequest(const google::protobuf::MethodDescriptor& method,
                        const api::ByteBuffer& request, etcdserverpb::InternalRaftRequest* parsed) {
  const google::protobuf::Descriptor& type = *etcdserverpb::InternalRaftRequest::descriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->message_type() != method.input_type()) continue;
    return api::Decode(request, parsed->GetReflection()->MutableMessage(parsed, type.field(i)))
        .ok();
  }
  return false;
}

// Sets the call's caller to the client as it has been identified so far, and returns it.
const server::Caller* Identify(api::ObservedCall& call) {
  call.denial_recorded |= call.caller != nullptr && call.caller->denial_recorded;
  auto caller = std::make_shared<server::Caller>();
  caller->user = call.context.user;
  caller->certificate_name = call.context.certificate_name();
  caller->address = call.context.client_address();
  caller->method = call.method;
  call.caller = std::move(caller);
  return call.caller.get();
}

}  // namespace

void RpcAuditor::OnPropose(api::ObservedCall& call) { Identify(call); }

void RpcAuditor::OnRead(api::ObservedCall& call, std::string_view key, std::string_view range_end) {
  const KeyOp op{.key = key, .range_end = range_end};
  if (IsAudited(log_.options(), op)) log_.RecordRead(Identify(call), {.ops = {op}});
}

void RpcAuditor::OnReadTxn(api::ObservedCall& call, const etcdserverpb::TxnRequest& txn) {
  Subject subject = SubjectOf(txn);
  std::erase_if(subject.ops, [&](const auto& op) { return !IsAudited(log_.options(), op); });
  if (!subject.ops.empty()) log_.RecordRead(Identify(call), std::move(subject));
}

void RpcAuditor::OnWatch(api::ObservedCall& call, std::string_view key, std::string_view range_end,
                         server::Error error) {
  if (error == server::Error::kOk) return OnRead(call, key, range_end);
  const std::string_view result = DenialOf(call, api::ToStatus(error));
  if (result.empty()) return;
  const KeyOp op{.key = key, .range_end = range_end};
  log_.RecordDenial(*Identify(call), result, {.ops = {op}});
}

void RpcAuditor::OnSnapshot(api::ObservedCall& call, Revision revision) {
  log_.RecordBackup(Identify(call), revision);
}

// Compares texts, because locks and elections report all errors with the code Unknown.
std::string_view RpcAuditor::DenialOf(const api::ObservedCall& call,
                                      const grpc::Status& status) const {
  const std::string text = status.error_message();
  const auto is = [&text](server::Error error) { return text == api::DescribeError(error).text; };
  for (const Denial& denial : kDenials) {
    if (is(denial.error)) return denial.result;
  }
  if (call.method == kLoginMethod && is(server::Error::kTooManyRequests)) return "login throttled";
  // This error is usually about the user that the request names, and not about its caller.
  const bool unknown = is(server::Error::kUserNotFound) && !call.context.user.empty() &&
                       !auth_.FindUser(call.context.user);
  return unknown ? "unknown user" : "";
}

void RpcAuditor::OnEnd(api::ObservedCall& call, const grpc::Status& status,
                       const api::ByteBuffer& request) {
  if (status.ok()) return;
  const std::string_view result = DenialOf(call, status);
  if (result.empty()) return;
  const server::Caller* const caller = Identify(call);
  if (call.denial_recorded) return;
  Subject subject;
  etcdserverpb::InternalRaftRequest parsed;
  if (call.method == kLoginMethod) {
    etcdserverpb::AuthenticateRequest login;
    if (api::Decode(request, &login).ok()) {
      AppendNameField(&subject.fields, "target_user", login.name());
    }
  } else if (!call.key.empty()) {
    const auto kind = call.writes ? KeyOp::Kind::kPut : KeyOp::Kind::kRead;
    subject.ops.push_back({.kind = kind, .key = call.key, .range_end = call.range_end});
  } else if (call.lease != 0) {
    AppendLeaseField(&subject.fields, call.lease);
  } else if (const auto* const method =
                 google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
                     StrCat(call.service, ".", call.method))) {
    subject.fields = DeniedTargetFields(*method, request);
    if (subject.fields.empty() && ParseAsRaftRequest(*method, request, &parsed)) {
      subject = SubjectOf(parsed).value_or(Subject());
    }
  }
  if (const std::optional<MemberId> member = call.context.client->forwarded_by) {
    AppendNameField(&subject.fields, "relayed_by", HexId(*member));
  }
  log_.RecordDenial(*caller, result, std::move(subject));
}

}  // namespace kvorum::audit
