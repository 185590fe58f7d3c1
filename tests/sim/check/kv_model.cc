#include "tests/sim/check/kv_model.h"

#include <algorithm>
#include <compare>
#include <span>
#include <string>
#include <utility>

#include "server/go_sort.h"

namespace kvorum::sim {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using mvccpb::KeyValue;

std::strong_ordering OrderToOperand(const Compare& compare, const KeyValue& kv) {
  switch (compare.target()) {
    case Compare::VERSION:
      return kv.version() <=> compare.version();
    case Compare::CREATE:
      return kv.create_revision() <=> compare.create_revision();
    case Compare::MOD:
      return kv.mod_revision() <=> compare.mod_revision();
    case Compare::LEASE:
      return kv.lease() <=> compare.lease();
    default:
      return kv.value().compare(compare.value()) <=> 0;
  }
}

bool Satisfies(const KeyValue& kv, const Compare& compare) {
  const std::strong_ordering order = OrderToOperand(compare, kv);
  switch (compare.result()) {
    case Compare::EQUAL:
      return std::is_eq(order);
    case Compare::GREATER:
      return std::is_gt(order);
    case Compare::LESS:
      return std::is_lt(order);
    default:
      return std::is_neq(order);
  }
}

bool SortsBefore(RangeRequest::SortTarget target, const KeyValue& a, const KeyValue& b) {
  switch (target) {
    case RangeRequest::VERSION:
      return a.version() < b.version();
    case RangeRequest::CREATE:
      return a.create_revision() < b.create_revision();
    case RangeRequest::MOD:
      return a.mod_revision() < b.mod_revision();
    case RangeRequest::VALUE:
      return a.value() < b.value();
    default:
      return a.key() < b.key();
  }
}

// Filters, sorts and limits `kvs`, which are all keys of the range.
void FillRange(const RangeRequest& request, std::vector<KeyValue> kvs, RangeResponse* response) {
  response->set_count(std::ssize(kvs));
  if (request.count_only()) return;
  const auto limit = static_cast<size_t>(std::max<int64_t>(request.limit(), 0));
  const auto outside = [](int64_t value, int64_t min, int64_t max) {
    return (min != 0 && value < min) || (max != 0 && value > max);
  };
  std::erase_if(kvs, [&](const KeyValue& kv) {
    return outside(kv.mod_revision(), request.min_mod_revision(), request.max_mod_revision()) ||
           outside(kv.create_revision(), request.min_create_revision(),
                   request.max_create_revision());
  });
  server::GoSort(std::span(kvs), [&](const KeyValue& a, const KeyValue& b) {
    return request.sort_order() == RangeRequest::DESCEND ? SortsBefore(request.sort_target(), b, a)
                                                         : SortsBefore(request.sort_target(), a, b);
  });
  if (limit > 0 && kvs.size() > limit) {
    kvs.resize(limit);
    response->set_more(true);
  }
  for (KeyValue& kv : kvs) {
    if (request.keys_only()) kv.clear_value();
    // Such a read is served from the index, which etcd does not give the leases.
    if (request.keys_only() && request.sort_target() != RangeRequest::VALUE) kv.clear_lease();
    *response->add_kvs() = std::move(kv);
  }
}

// One execution of a txn. Its methods return false if the txn fails.
class ModelTxn {
 public:
  ModelTxn(const Ledger& ledger, int64_t base) : ledger_(ledger), base_(base) {}

  bool Txn(const TxnRequest& request, TxnResponse* response) {
    response->set_succeeded(std::all_of(request.compare().begin(), request.compare().end(),
                                        [this](const Compare& c) { return Holds(c); }));
    for (const RequestOp& op : response->succeeded() ? request.success() : request.failure()) {
      if (!Run(op, response->add_responses())) return false;
    }
    return true;
  }
  std::vector<mvccpb::Event> TakeEvents() { return std::move(events_); }

 private:
  // The comparisons of nested txns also see the state before the outer txn.
  bool Holds(const Compare& compare) const {
    const auto kvs = ledger_.Range({.key = compare.key(), .end = compare.range_end()}, base_);
    if (kvs.empty()) return compare.target() != Compare::VALUE && Satisfies(KeyValue(), compare);
    return std::ranges::all_of(kvs, [&](const KeyValue* kv) { return Satisfies(*kv, compare); });
  }

  bool Run(const RequestOp& op, ResponseOp* response) {
    if (op.has_request_txn()) return Txn(op.request_txn(), response->mutable_response_txn());
    if (op.has_request_put()) return Put(op.request_put(), response->mutable_response_put());
    if (op.has_request_range())
      return Range(op.request_range(), response->mutable_response_range());
    if (op.has_request_delete_range()) {
      Delete(op.request_delete_range(), response->mutable_response_delete_range());
    }
    return true;
  }

  // A `revision` of 0 or less reads the current state, including this txn's changes.
  std::vector<KeyValue> Read(const mvcc::KeyRange& range, int64_t revision = 0) const {
    std::vector<KeyValue> kvs;
    for (const KeyValue* kv : ledger_.Range(range, revision > 0 ? revision : base_)) {
      kvs.push_back(*kv);
    }
    if (revision > 0) return kvs;
    for (const mvccpb::Event& event : events_) {
      const std::string& key = event.kv().key();
      if (!range.Contains(key)) continue;
      auto place = std::partition_point(kvs.begin(), kvs.end(),
                                        [&key](const KeyValue& kv) { return kv.key() < key; });
      if (place != kvs.end() && place->key() == key) place = kvs.erase(place);
      if (event.type() == mvccpb::Event::PUT) kvs.insert(place, event.kv());
    }
    return kvs;
  }

  bool Range(const RangeRequest& request, RangeResponse* response) const {
    if (request.revision() > base_) return false;
    FillRange(request, Read({.key = request.key(), .end = request.range_end()}, request.revision()),
              response);
    return true;
  }

  bool Put(const PutRequest& request, PutResponse* response) {
    const std::vector<KeyValue> existing = Read({.key = request.key()});
    KeyValue kv;
    if (existing.empty()) {
      if (request.ignore_value() || request.ignore_lease()) return false;
      kv.set_key(request.key());
      kv.set_create_revision(base_ + 1);
    } else {
      kv = existing.front();
      if (request.prev_kv()) *response->mutable_prev_kv() = kv;
    }
    kv.set_mod_revision(base_ + 1);
    kv.set_version(kv.version() + 1);
    if (!request.ignore_value()) kv.set_value(request.value());
    if (!request.ignore_lease()) kv.set_lease(request.lease());
    *events_.emplace_back().mutable_kv() = std::move(kv);
    return true;
  }

  void Delete(const DeleteRangeRequest& request, DeleteRangeResponse* response) {
    for (const KeyValue& kv : Read({.key = request.key(), .end = request.range_end()})) {
      response->set_deleted(response->deleted() + 1);
      if (request.prev_kv()) *response->add_prev_kvs() = kv;
      mvccpb::Event& event = events_.emplace_back();
      event.set_type(mvccpb::Event::DELETE);
      event.mutable_kv()->set_key(kv.key());
      event.mutable_kv()->set_mod_revision(base_ + 1);
    }
  }

  const Ledger& ledger_;
  const int64_t base_;
  std::vector<mvccpb::Event> events_;
};

void ClearHeaders(TxnResponse* txn) {
  txn->clear_header();
  for (ResponseOp& op : *txn->mutable_responses()) {
    if (op.has_response_range()) op.mutable_response_range()->clear_header();
    if (op.has_response_put()) op.mutable_response_put()->clear_header();
    if (op.has_response_delete_range()) op.mutable_response_delete_range()->clear_header();
    if (op.has_response_txn()) ClearHeaders(op.mutable_response_txn());
  }
}

}  // namespace

std::optional<ModelResult> Execute(const TxnRequest& txn, const Ledger& ledger, int64_t revision) {
  ModelTxn execution(ledger, revision);
  ModelResult result;
  if (!execution.Txn(txn, &result.response)) return std::nullopt;
  result.events = execution.TakeEvents();
  return result;
}

std::optional<TxnRequest> RequestAsTxn(const Operation& operation) {
  if (const auto* const txn = operation.request_as<TxnRequest>()) return *txn;
  TxnRequest txn;
  if (const auto* const range = operation.request_as<RangeRequest>()) {
    *txn.add_success()->mutable_request_range() = *range;
  } else if (const auto* const put = operation.request_as<PutRequest>()) {
    *txn.add_success()->mutable_request_put() = *put;
  } else if (const auto* const deletion = operation.request_as<DeleteRangeRequest>()) {
    *txn.add_success()->mutable_request_delete_range() = *deletion;
  } else {
    return std::nullopt;
  }
  return txn;
}

TxnResponse ResponseAsTxn(const Operation& operation) {
  TxnResponse txn;
  txn.set_succeeded(true);
  if (const auto* const range = operation.response_as<RangeResponse>()) {
    *txn.add_responses()->mutable_response_range() = *range;
  } else if (const auto* const put = operation.response_as<PutResponse>()) {
    *txn.add_responses()->mutable_response_put() = *put;
  } else if (const auto* const deletion = operation.response_as<DeleteRangeResponse>()) {
    *txn.add_responses()->mutable_response_delete_range() = *deletion;
  } else if (const auto* const whole = operation.response_as<TxnResponse>()) {
    txn = *whole;
  }
  ClearHeaders(&txn);
  return txn;
}

std::vector<const RequestOp*> AllOps(const TxnRequest& txn) {
  std::vector<const RequestOp*> ops;
  for (const auto* const branch : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& op : *branch) {
      ops.push_back(&op);
      if (!op.has_request_txn()) continue;
      for (const RequestOp* const nested : AllOps(op.request_txn())) ops.push_back(nested);
    }
  }
  return ops;
}

bool IsSerializableRead(const TxnRequest& txn) {
  return std::ranges::all_of(
      AllOps(txn), [](const RequestOp* op) { return op->request_range().serializable(); });
}

}  // namespace kvorum::sim
