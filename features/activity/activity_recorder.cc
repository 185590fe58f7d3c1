#include "features/activity/activity_recorder.h"

#include <string>
#include <variant>

#include "features/activity/accesses.h"

namespace kvorum::activity {

void ActivityRecorder::Record(const api::CallContext& context,
                              std::span<const activity::Access> accesses) {
  if (accesses.empty()) return;
  const std::string host = authenticator_.HostOf(context);
  monitor_.Record({.user = context.user,
                   .certificate_name = context.certificate_name(),
                   .address = host.empty() ? context.client_address() : std::string_view(host)},
                  accesses);
}

void ActivityRecorder::RecordRead(const api::CallContext& context, std::string_view key,
                                  int64_t reads, size_t bytes) {
  const activity::Access read = {key, {.reads = reads, .read_bytes = static_cast<int64_t>(bytes)}};
  Record(context, {&read, 1});
}

void ActivityRecorder::RecordWrite(const api::CallContext& context,
                                   const etcdserverpb::InternalRaftRequest& request,
                                   const server::ApplyResponse& response) {
  activity::Accesses accesses;
  if (request.has_put()) {
    accesses.push_back(activity::AccessOf(request.put()));
  } else if (request.has_delete_range()) {
    accesses.push_back(activity::AccessOf(request.delete_range()));
  } else if (const auto* txn = std::get_if<etcdserverpb::TxnResponse>(&response)) {
    accesses = activity::AccessesOf(request.txn(), *txn);
  }
  Record(context, accesses);
}

void ActivityRecorder::RecordWrite(const api::UnaryCall& call,
                                   const server::ApplyResponse& response) {
  if (call.put != nullptr) {
    const int64_t bytes = std::ssize(call.put->key) + call.put->value_size;
    const activity::Access put = {call.put->key, {.writes = 1, .write_bytes = bytes}};
    return Record(call.context, {&put, 1});
  }
  etcdserverpb::InternalRaftRequest request;
  google::protobuf::MessageLite* body = nullptr;
  if (std::holds_alternative<etcdserverpb::PutResponse>(response)) {
    body = request.mutable_put();
  } else if (std::holds_alternative<etcdserverpb::DeleteRangeResponse>(response)) {
    body = request.mutable_delete_range();
  } else if (std::holds_alternative<etcdserverpb::TxnResponse>(response)) {
    body = request.mutable_txn();
  }
  if (body != nullptr && call.Parse(body).ok()) RecordWrite(call.context, request, response);
}

}  // namespace kvorum::activity
