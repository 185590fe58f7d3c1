#include "server/auth/permissions.h"

namespace kvorum::server {

Error Permissions::MayPut(const etcdserverpb::PutRequest& request) const {
  Error error = auth_.MayWrite(user_, request.key(), {});
  // A user that may not revoke the lease may not attach keys to it either.
  if (error == Error::kOk) error = MayWriteKeysOf(LeaseId(request.lease()));
  if (error == Error::kOk && request.prev_kv()) error = auth_.MayRead(user_, request.key(), {});
  return error;
}

Error Permissions::MayDelete(const etcdserverpb::DeleteRangeRequest& request) const {
  const Error error = auth_.MayWrite(user_, request.key(), request.range_end());
  if (error != Error::kOk || !request.prev_kv()) return error;
  return auth_.MayRead(user_, request.key(), request.range_end());
}

Error Permissions::MayTxn(const etcdserverpb::TxnRequest& request) const {
  for (const etcdserverpb::Compare& compare : request.compare()) {
    const Error error = auth_.MayRead(user_, compare.key(), compare.range_end());
    if (error != Error::kOk) return error;
  }
  for (const auto* const branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (const Error error = MayDo(op); error != Error::kOk) return error;
    }
  }
  return Error::kOk;
}

Error Permissions::MayDo(const etcdserverpb::RequestOp& op) const {
  switch (op.request_case()) {
    case etcdserverpb::RequestOp::kRequestRange:
      return auth_.MayRead(user_, op.request_range().key(), op.request_range().range_end());
    case etcdserverpb::RequestOp::kRequestPut:
      return MayPut(op.request_put());
    case etcdserverpb::RequestOp::kRequestDeleteRange:
      return MayDelete(op.request_delete_range());
    case etcdserverpb::RequestOp::kRequestTxn:
      return MayTxn(op.request_txn());
    case etcdserverpb::RequestOp::REQUEST_NOT_SET:
      break;
  }
  return Error::kOk;
}

Error Permissions::MayWriteKeysOf(LeaseId lease) const {
  return MayDoWithKeysOf(lease, &AuthStore::MayWrite);
}

Error Permissions::MayReadKeysOf(LeaseId lease) const {
  return MayDoWithKeysOf(lease, &AuthStore::MayRead);
}

Error Permissions::MayWriteNextKeysOf(LeaseId lease, KeyCursor* cursor) const {
  return MayDoWithNextKeysOf(lease, &AuthStore::MayWrite, cursor);
}

Error Permissions::MayDoWithKeysOf(LeaseId lease, Check may) const {
  Error error = Error::kOk;
  for (KeyCursor cursor; error == Error::kOk && !cursor.done;) {
    error = MayDoWithNextKeysOf(lease, may, &cursor);
  }
  return error;
}

Error Permissions::MayDoWithNextKeysOf(LeaseId lease, Check may, KeyCursor* cursor) const {
  cursor->done = !lessor_.Exists(lease) || auth_.MayAdminister(user_) == Error::kOk;
  if (cursor->done) return Error::kOk;
  // Each put with a lease checks all of its keys, which usually lie in one permitted range.
  if (cursor->next.empty()) {
    const std::optional<KeySpan> span = lessor_.SpanOfKeys(lease);
    cursor->done = !span || (auth_.*may)(user_, span->key, span->end) == Error::kOk;
    if (cursor->done) return Error::kOk;
  }
  std::vector<std::string> keys;
  lessor_.NextKeys(lease, cursor, &keys);
  for (const std::string& key : keys) {
    if (const Error error = (auth_.*may)(user_, key, {}); error != Error::kOk) return error;
  }
  return Error::kOk;
}

}  // namespace kvorum::server
