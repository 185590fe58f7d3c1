#include "features/audit/call_audit.h"

#include <google/protobuf/descriptor.h>

#include <utility>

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

}  // namespace

std::shared_ptr<const server::Caller> CallAudit::NewCaller() {
  denial_recorded_ |= caller_ != nullptr && caller_->denial_recorded;
  auto caller = std::make_shared<server::Caller>();
  caller->user = context_.user;
  caller->certificate_name = context_.certificate_name();
  caller->address = context_.client_address();
  caller->method = method_;
  return caller_ = std::move(caller);
}

// A denial truncates its keys to fewer bytes than these.
void CallAudit::SetKeys(std::string_view key, std::string_view range_end, bool writes) {
  key_ = key.substr(0, audit::kMaxNameBytes);
  range_end_ = range_end.substr(0, audit::kMaxNameBytes);
  writes_ = writes;
}

void CallAudit::OnRead(std::string_view key, std::string_view range_end) {
  audit::AuditLog& audit_log = *server_.audit_log();
  const audit::KeyOp op{.key = key, .range_end = range_end};
  if (IsAudited(audit_log.options(), op)) audit_log.RecordRead(NewCaller().get(), {.ops = {op}});
}

void CallAudit::OnRead(const etcdserverpb::TxnRequest& txn) {
  audit::AuditLog& audit_log = *server_.audit_log();
  audit::Subject subject = audit::SubjectOf(txn);
  std::erase_if(subject.ops, [&](const auto& op) { return !IsAudited(audit_log.options(), op); });
  if (!subject.ops.empty()) audit_log.RecordRead(NewCaller().get(), std::move(subject));
}

void CallAudit::OnWatch(std::string_view key, std::string_view range_end, server::Error error) {
  if (error == server::Error::kOk) return OnRead(key, range_end);
  const std::string_view result = DenialOf(api::ToStatus(error));
  if (result.empty()) return;
  const audit::KeyOp op{.key = key, .range_end = range_end};
  server_.audit_log()->RecordDenial(*NewCaller(), result, {.ops = {op}});
}

void CallAudit::OnBackup(Revision revision) {
  server_.audit_log()->RecordBackup(NewCaller().get(), revision);
}

// Compares texts, because locks and elections report all errors with the code Unknown.
std::string_view CallAudit::DenialOf(const grpc::Status& status) const {
  const std::string text = status.error_message();
  const auto is = [&text](server::Error error) { return text == api::DescribeError(error).text; };
  for (const audit::Denial& denial : audit::kDenials) {
    if (is(denial.error)) return denial.result;
  }
  if (method_ == kLoginMethod && is(server::Error::kTooManyRequests)) return "login throttled";
  // This error is usually about the user that the request names, and not about its caller.
  const bool unknown = is(server::Error::kUserNotFound) && !context_.user.empty() &&
                       !server_.auth().FindUser(context_.user);
  return unknown ? "unknown user" : "";
}

void CallAudit::OnEnd(const grpc::Status& status, const api::ByteBuffer& request) {
  if (status.ok()) return;
  const std::string_view result = DenialOf(status);
  if (result.empty()) return;
  const std::shared_ptr<const server::Caller> caller = NewCaller();
  if (denial_recorded_) return;
  audit::Subject subject;
  etcdserverpb::InternalRaftRequest parsed;
  if (method_ == kLoginMethod) {
    etcdserverpb::AuthenticateRequest login;
    if (api::Decode(request, &login).ok()) {
      audit::AppendNameField(&subject.fields, "target_user", login.name());
    }
  } else if (!key_.empty()) {
    const auto kind = writes_ ? audit::KeyOp::Kind::kPut : audit::KeyOp::Kind::kRead;
    subject.ops.push_back({.kind = kind, .key = key_, .range_end = range_end_});
  } else if (lease_ != 0) {
    audit::AppendLeaseField(&subject.fields, lease_);
  } else if (const auto* const method =
                 google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
                     StrCat(service_, ".", method_))) {
    subject.fields = DeniedTargetFields(*method, request);
    if (subject.fields.empty() && ParseAsRaftRequest(*method, request, &parsed)) {
      subject = audit::SubjectOf(parsed).value_or(audit::Subject());
    }
  }
  if (const std::optional<MemberId> member = context_.client->relayed_by) {
    audit::AppendNameField(&subject.fields, "relayed_by", HexId(*member));
  }
  server_.audit_log()->RecordDenial(*caller, result, std::move(subject));
}

}  // namespace kvorum::audit
