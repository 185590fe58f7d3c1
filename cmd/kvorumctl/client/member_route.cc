#include "cmd/kvorumctl/client/member_route.h"

#include <absl/strings/strip.h>

#include "base/check.h"
#include "base/strings.h"
#include "proto/relay.pb.h"

namespace kvorum::ctl {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Returns the field of `outer` that has the type of `inner`.
const FieldDescriptor* FieldFor(const Message& outer, const Message& inner) {
  const google::protobuf::Descriptor& type = *outer.GetDescriptor();
  const FieldDescriptor* found = nullptr;
  for (int i = 0; i < type.field_count() && found == nullptr; ++i) {
    if (type.field(i)->message_type() == inner.GetDescriptor()) found = type.field(i);
  }
  CHECK(found != nullptr) << type.name() << " has no " << inner.GetTypeName();
  return found;
}

Message* MutableFieldFor(Message* outer, const Message& inner) {
  return outer->GetReflection()->MutableMessage(outer, FieldFor(*outer, inner));
}

}  // namespace

Status MemberRoute::Call(const std::string& method, const Message& request, Message* response,
                         const CallOptions& options) {
  if (direct_ == nullptr) return CallRelayed(request, response, options);
  Status status = direct_->Call(method, request, response, options);
  if (status.ok()) status = CheckSender(*response);
  if (!IsConnectionFailure(status) || !CallRelayed(request, response, options).ok()) return status;
  direct_ = nullptr;
  return absl::OkStatus();
}

Status MemberRoute::CallRelayed(const Message& request, Message* response,
                                const CallOptions& options) {
  kvorumpb::RelayRequest outer;
  outer.set_member_id(id_.value());
  outer.set_require_leader(options.require_leader);
  MutableFieldFor(&outer, request)->CopyFrom(request);
  CallOptions relay_options = options;
  relay_options.require_leader = false;

  Status failure = absl::NotFoundError("no endpoint relays requests");
  bool has_cause = false;  // A relaying member has reported `failure`.
  for (auto relay = relays_.begin(); relay != relays_.end(); ++relay) {
    kvorumpb::RelayResponse relayed;
    const Status status = (*relay)->Call("/kvorumpb.Relay/Ask", outer, &relayed, relay_options);
    if (status.ok()) {
      std::iter_swap(relays_.begin(), relay);
      response->GetReflection()->Swap(response, MutableFieldFor(&relayed, *response));
      return CheckSender(*response);
    }
    absl::string_view cause = status.message();
    if (absl::ConsumePrefix(&cause, "kvorum: relay: ")) {
      // Unimplemented would tell the caller that the member lacks the method itself.
      const bool running = absl::IsUnimplemented(status) || absl::IsFailedPrecondition(status);
      if (running) return absl::FailedPreconditionError(cause);
      // The relaying member itself may be the one that is cut off.
      if (!has_cause) failure = absl::UnavailableError(cause);
      has_cause = true;
      continue;
    }
    if (absl::IsUnimplemented(status)) continue;
    if (has_cause && (IsConnectionFailure(status) || absl::IsDeadlineExceeded(status))) continue;
    if (!IsConnectionFailure(status)) return status;
    failure = status;
  }
  return failure;
}

Status MemberRoute::CheckSender(const Message& response) const {
  if (id_ == MemberId()) return absl::OkStatus();
  etcdserverpb::ResponseHeader header;
  header.CopyFrom(response.GetReflection()->GetMessage(response, FieldFor(response, header)));
  if (ClusterId(header.cluster_id()) != cluster_) {
    return absl::UnavailableError("its endpoint leads to another cluster");
  }
  if (MemberId(header.member_id()) != id_) {
    return absl::UnavailableError("its endpoint leads to another member");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::ctl
