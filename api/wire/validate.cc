#include "api/wire/validate.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace kvorum::api {

using etcdserverpb::RequestOp;
using google::protobuf::RepeatedPtrField;
using server::Error;

Error CheckRange(const etcdserverpb::RangeRequest& request) {
  if (request.key().empty()) return Error::kEmptyKey;
  if (!etcdserverpb::RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !etcdserverpb::RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return Error::kInvalidSortOption;
  }
  return Error::kOk;
}

Error CheckPut(const etcdserverpb::PutRequest& request) {
  if (request.key().empty()) return Error::kEmptyKey;
  if (request.ignore_value() && !request.value().empty()) return Error::kValueProvided;
  if (request.ignore_lease() && request.lease() != 0) return Error::kLeaseProvided;
  return Error::kOk;
}

Error CheckDeleteRange(const etcdserverpb::DeleteRangeRequest& request) {
  return request.key().empty() ? Error::kEmptyKey : Error::kOk;
}

namespace {

Error CheckTxnShape(const etcdserverpb::TxnRequest& request, int64_t max_ops);

Error CheckOp(const RequestOp& op, int64_t max_ops) {
  switch (op.request_case()) {
    case RequestOp::kRequestRange:
      return CheckRange(op.request_range());
    case RequestOp::kRequestPut:
      return CheckPut(op.request_put());
    case RequestOp::kRequestDeleteRange:
      return CheckDeleteRange(op.request_delete_range());
    case RequestOp::kRequestTxn:
      return CheckTxnShape(op.request_txn(), max_ops);
    case RequestOp::REQUEST_NOT_SET:
      break;
  }
  return Error::kKeyNotFound;
}

Error CheckOps(const RepeatedPtrField<RequestOp>& ops, int64_t max_ops) {
  for (const RequestOp& op : ops) {
    if (const Error error = CheckOp(op, max_ops); error != Error::kOk) return error;
  }
  return Error::kOk;
}

Error CheckTxnShape(const etcdserverpb::TxnRequest& request, int64_t max_ops) {
  const int64_t longest =
      std::max({request.compare_size(), request.success_size(), request.failure_size()});
  if (longest > max_ops) return Error::kTooManyOps;
  for (const auto& compare : request.compare()) {
    if (compare.key().empty()) return Error::kEmptyKey;
  }
  const Error error = CheckOps(request.success(), max_ops - longest);
  return error != Error::kOk ? error : CheckOps(request.failure(), max_ops - longest);
}

using Keys = std::set<std::string_view>;

// Merges `more` into `keys`, and returns false if a key was in both. It moves the smaller set into
// the larger, because otherwise each nesting level would move all keys below it.
bool Join(Keys* keys, Keys* more) {
  if (keys->size() < more->size()) keys->swap(*more);
  keys->merge(*more);
  return more->empty();
}

// A set of keys given as half-open intervals, kept disjoint.
class KeyIntervals {
 public:
  // REQUIRES: begin < end.
  void Add(std::string begin, std::string end) {
    auto it = ends_.upper_bound(begin);
    if (it != ends_.begin() && std::prev(it)->second >= begin) --it;
    while (it != ends_.end() && it->first <= end) {
      begin = std::min(begin, it->first);
      end = std::max(end, it->second);
      it = ends_.erase(it);
    }
    ends_.emplace(std::move(begin), std::move(end));
  }
  // Like Join.
  void Add(KeyIntervals* more) {
    if (ends_.size() < more->ends_.size()) ends_.swap(more->ends_);
    for (auto& [begin, end] : more->ends_) Add(begin, std::move(end));
  }
  bool Contains(std::string_view key) const {
    auto it = ends_.upper_bound(key);
    return it != ends_.begin() && key < std::prev(it)->second;
  }
  // Walks the smaller of the two.
  bool ContainsAnyOf(const Keys& keys) const {
    if (keys.size() < ends_.size()) {
      return std::any_of(keys.begin(), keys.end(),
                         [this](std::string_view key) { return Contains(key); });
    }
    return std::any_of(ends_.begin(), ends_.end(), [&keys](const auto& interval) {
      const auto key = keys.lower_bound(interval.first);
      return key != keys.end() && *key < interval.second;
    });
  }

 private:
  std::map<std::string, std::string, std::less<>> ends_;  // begin -> end
};

// The keys a list of operations would change, its nested txns included.
struct ChangedKeys {
  Keys puts;
  KeyIntervals deletes;
};

// As in etcd, the range end is compared as plain bytes. A range_end of "\0", which deletes all keys
// from `key` on, therefore gives an empty interval that conflicts with no put. KeepsDeletedKey
// finds the puts that then cannot be applied.
void CollectDeletes(const RepeatedPtrField<RequestOp>& ops, ChangedKeys* changed) {
  for (const RequestOp& op : ops) {
    if (!op.has_request_delete_range()) continue;
    const std::string& key = op.request_delete_range().key();
    const std::string& range_end = op.request_delete_range().range_end();
    std::string end = range_end.empty() ? key + '\0' : range_end;
    if (key < end) changed->deletes.Add(key, std::move(end));
  }
}

bool CollectChanges(const RepeatedPtrField<RequestOp>& ops, ChangedKeys* changed);

// Adds both branches of a nested txn. They exclude each other, so a key may be put in both. False
// on a conflict with what is already in `changed`.
bool CollectNested(const etcdserverpb::TxnRequest& txn, ChangedKeys* changed) {
  ChangedKeys either;
  ChangedKeys failure;
  if (!CollectChanges(txn.success(), &either) || !CollectChanges(txn.failure(), &failure)) {
    return false;
  }
  Join(&either.puts, &failure.puts);
  either.deletes.Add(&failure.deletes);
  if (changed->deletes.ContainsAnyOf(either.puts) || !Join(&changed->puts, &either.puts)) {
    return false;
  }
  changed->deletes.Add(&either.deletes);
  return true;
}

// Deletes first, then nested txns in order, then this list's own puts: each may conflict with what
// came before. False on a conflict.
bool CollectChanges(const RepeatedPtrField<RequestOp>& ops, ChangedKeys* changed) {
  CollectDeletes(ops, changed);
  for (const RequestOp& op : ops) {
    if (op.has_request_txn() && !CollectNested(op.request_txn(), changed)) return false;
  }
  for (const RequestOp& op : ops) {
    if (!op.has_request_put()) continue;
    const std::string_view key = op.request_put().key();
    if (changed->deletes.Contains(key) || !changed->puts.insert(key).second) return false;
  }
  return true;
}

// Returns true if, on some path, a put with ignore_value or ignore_lease follows a delete of all
// keys from a key on that covers it. etcd members panic when they apply such a path.
// `deleted_from` is the smallest key of those deletes so far.
bool KeepsDeletedKey(const RepeatedPtrField<RequestOp>& ops,
                     std::optional<std::string_view>* deleted_from) {
  const auto extend = [deleted_from](std::string_view key) {
    *deleted_from = std::min(deleted_from->value_or(key), key);
  };
  for (const RequestOp& op : ops) {
    if (op.has_request_txn()) {
      std::optional<std::string_view> on_failure = *deleted_from;
      if (KeepsDeletedKey(op.request_txn().success(), deleted_from) ||
          KeepsDeletedKey(op.request_txn().failure(), &on_failure)) {
        return true;
      }
      if (on_failure) extend(*on_failure);
    } else if (op.request_delete_range().range_end() == std::string_view("\0", 1)) {
      extend(op.request_delete_range().key());
    } else if (op.request_put().ignore_value() || op.request_put().ignore_lease()) {
      if (*deleted_from && op.request_put().key() >= **deleted_from) return true;
    }
  }
  return false;
}

bool AllRanges(const RepeatedPtrField<RequestOp>& ops) {
  return std::all_of(ops.begin(), ops.end(),
                     [](const RequestOp& op) { return op.has_request_range(); });
}

bool AllSerializable(const RepeatedPtrField<RequestOp>& ops) {
  return std::all_of(ops.begin(), ops.end(), [](const RequestOp& op) {
    return !op.has_request_range() || op.request_range().serializable();
  });
}

}  // namespace

Error CheckTxn(const etcdserverpb::TxnRequest& request, int64_t max_ops) {
  if (const Error error = CheckTxnShape(request, max_ops); error != Error::kOk) return error;
  for (const auto* ops : {&request.success(), &request.failure()}) {
    ChangedKeys changed;
    std::optional<std::string_view> deleted_from;
    if (!CollectChanges(*ops, &changed) || KeepsDeletedKey(*ops, &deleted_from)) {
      return Error::kDuplicateKey;
    }
  }
  return Error::kOk;
}

bool NestsDeeperThan(const etcdserverpb::TxnRequest& request, int levels) {
  const auto in_op = [levels](const RequestOp& op) {
    return op.has_request_txn() && (levels == 0 || NestsDeeperThan(op.request_txn(), levels - 1));
  };
  return std::ranges::any_of(request.success(), in_op) ||
         std::ranges::any_of(request.failure(), in_op);
}

bool IsReadOnly(const etcdserverpb::TxnRequest& request) {
  return AllRanges(request.success()) && AllRanges(request.failure());
}

bool IsSerializable(const etcdserverpb::TxnRequest& request) {
  return AllSerializable(request.success()) && AllSerializable(request.failure());
}

}  // namespace kvorum::api
