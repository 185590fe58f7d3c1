#include "features/activity/accesses.h"

#include <algorithm>
#include <iterator>

#include "mvcc/key_value_view.h"

namespace kvorum::activity {
namespace {

void AddExecuted(const etcdserverpb::TxnRequest& txn, const etcdserverpb::TxnResponse& response,
                 Accesses* accesses) {
  const auto& ops = response.succeeded() ? txn.success() : txn.failure();
  if (ops.empty() && !txn.compare().empty()) {
    accesses->push_back({txn.compare(0).key(), {.reads = 1}});
  }
  for (int i = 0; i < std::min(ops.size(), response.responses_size()); ++i) {
    const etcdserverpb::RequestOp& op = ops[i];
    const etcdserverpb::ResponseOp& result = response.responses(i);
    if (op.has_request_put()) {
      accesses->push_back(AccessOf(op.request_put()));
    } else if (op.has_request_delete_range()) {
      accesses->push_back(AccessOf(op.request_delete_range()));
    } else if (op.has_request_range()) {
      const auto bytes = static_cast<int64_t>(result.response_range().ByteSizeLong());
      accesses->push_back({op.request_range().key(), {.reads = 1, .read_bytes = bytes}});
    } else if (op.has_request_txn()) {
      AddExecuted(op.request_txn(), result.response_txn(), accesses);
    }
  }
}

}  // namespace

Access AccessOf(const etcdserverpb::PutRequest& put) {
  return {put.key(), {.writes = 1, .write_bytes = std::ssize(put.key()) + std::ssize(put.value())}};
}

Access AccessOf(const etcdserverpb::DeleteRangeRequest& deletion) {
  return {deletion.key(), {.writes = 1, .write_bytes = std::ssize(deletion.key())}};
}

Accesses AccessesOf(const etcdserverpb::TxnRequest& txn,
                    const etcdserverpb::TxnResponse& response) {
  Accesses accesses;
  AddExecuted(txn, response, &accesses);
  return accesses;
}

Accesses AccessesOf(const mvcc::WatchResponse& response) {
  Accesses accesses;
  accesses.reserve(response.events.size());
  for (const mvcc::WatchEvent& event : response.events) {
    const auto record = mvcc::KeyValueView::Parse(event.kv.view());
    const auto bytes = static_cast<int64_t>(event.kv.size() + event.prev_kv.size());
    if (record) accesses.push_back({record->key, {.events = 1, .event_bytes = bytes}});
  }
  return accesses;
}

}  // namespace kvorum::activity
