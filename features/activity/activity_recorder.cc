#include "features/activity/activity_recorder.h"

#include <string>
#include <variant>

#include "features/activity/accesses.h"

namespace kvorum::activity {

void ActivityRecorder::Record(const api::CallContext& context, std::span<const Access> accesses) {
  if (accesses.empty()) return;
  const std::string host = authenticator_.HostOf(context);
  monitor_.Record({.user = context.user,
                   .certificate_name = context.certificate_name(),
                   .address = host.empty() ? context.client_address() : std::string_view(host)},
                  accesses);
}

void ActivityRecorder::OnRangeDone(api::ObservedCall& call, std::string_view key, size_t bytes,
                                   bool last) {
  const Access read = {key, {.reads = last ? 1 : 0, .read_bytes = static_cast<int64_t>(bytes)}};
  Record(call.context, {&read, 1});
}

void ActivityRecorder::OnReadTxnDone(api::ObservedCall& call, const etcdserverpb::TxnRequest& txn,
                                     const etcdserverpb::TxnResponse& response) {
  Record(call.context, AccessesOf(txn, response));
}

void ActivityRecorder::OnEventsSent(api::ObservedCall& call, const mvcc::WatchResponse& response) {
  Record(call.context, AccessesOf(response));
}

void ActivityRecorder::OnComposedWriteDone(api::ObservedCall& call,
                                           const etcdserverpb::InternalRaftRequest& request,
                                           const server::ApplyResponse& response) {
  Accesses accesses;
  if (request.has_put()) {
    accesses.push_back(AccessOf(request.put()));
  } else if (request.has_delete_range()) {
    accesses.push_back(AccessOf(request.delete_range()));
  } else if (const auto* txn = std::get_if<etcdserverpb::TxnResponse>(&response)) {
    accesses = AccessesOf(request.txn(), *txn);
  }
  Record(call.context, accesses);
}

void ActivityRecorder::OnWriteDone(api::ObservedCall& call, const api::UnaryCall& unary,
                                   const server::ApplyResponse& response) {
  if (unary.put != nullptr) {
    const int64_t bytes = std::ssize(unary.put->key) + unary.put->value_size;
    const Access put = {unary.put->key, {.writes = 1, .write_bytes = bytes}};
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
  if (body != nullptr && unary.Parse(body).ok()) OnComposedWriteDone(call, request, response);
}

}  // namespace kvorum::activity
