#include "api/rpc/read_size.h"

#include <algorithm>

#include "server/apply/range.h"

namespace kvorum::api {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RequestOp;
using mvcc::RangeSize;

// Returns false if `part` is missing.
bool AddSize(const std::optional<RangeSize>& part, RangeSize* total) {
  if (!part) return false;
  total->rows += part->rows;
  total->bytes += part->bytes;
  total->keys_visited += part->keys_visited;
  return true;
}

// Mirrors the reads of server::Holds.
std::optional<RangeSize> MeasureCompare(server::Server& server, const Compare& compare,
                                        int64_t max_keys) {
  const mvcc::KeyRange range{.key = compare.key(), .end = compare.range_end()};
  if (range.single() && compare.target() != Compare::VALUE) return RangeSize();
  mvcc::RangeOptions options;
  options.keys_only = compare.target() != Compare::VALUE && compare.target() != Compare::LEASE;
  return server.MeasureRange(range, options, max_keys);
}

// Returns the size of a read that needs as much memory as the deletion of `range`. Until that is
// applied, each key has a change, an event, and a tombstone in the batch and in the memtable.
std::optional<RangeSize> MeasureTombstones(server::Server& server, const mvcc::KeyRange& range,
                                           int64_t max_keys) {
  constexpr int64_t kKeyCopies = 2;
  constexpr int64_t kBytesPerTombstone = 48;
  std::optional<RangeSize> size = server.MeasureRange(range, {.keys_only = true}, max_keys);
  if (size) size->bytes = kKeyCopies * size->bytes + kBytesPerTombstone * size->rows;
  return size;
}

std::optional<RangeSize> MeasureOp(server::Server& server, const RequestOp& op, int64_t max_keys) {
  if (op.has_request_range()) return MeasureRead(server, op.request_range(), max_keys);
  if (op.has_request_put()) return MeasureRead(server, op.request_put(), max_keys);
  if (op.has_request_txn()) return MeasureRead(server, op.request_txn(), max_keys);
  return MeasureRead(server, op.request_delete_range(), max_keys);
}

std::optional<RangeSize> MeasureBranch(server::Server& server,
                                       const google::protobuf::RepeatedPtrField<RequestOp>& ops,
                                       int64_t max_keys) {
  RangeSize total;
  for (const RequestOp& op : ops) {
    if (!AddSize(MeasureOp(server, op, max_keys - total.keys_visited), &total)) return std::nullopt;
  }
  return total;
}

}  // namespace

std::optional<RangeSize> MeasureRead(server::Server& server,
                                     const etcdserverpb::RangeRequest& request, int64_t max_keys) {
  return server.MeasureRange({.key = request.key(), .end = request.range_end()},
                             server::StoreOptionsOf(request), max_keys);
}

std::optional<RangeSize> MeasureRead(server::Server& server,
                                     const etcdserverpb::PutRequest& request, int64_t max_keys) {
  if (!request.prev_kv()) return RangeSize();
  return server.MeasureRange({.key = request.key()}, {}, max_keys);
}

std::optional<RangeSize> MeasureRead(server::Server& server,
                                     const etcdserverpb::DeleteRangeRequest& request,
                                     int64_t max_keys) {
  const mvcc::KeyRange range{.key = request.key(), .end = request.range_end()};
  RangeSize total;
  if (request.prev_kv() && !AddSize(server.MeasureRange(range, {}, max_keys), &total)) {
    return std::nullopt;
  }
  if (range.single() || server.config().memory_limit_bytes == 0) return total;
  if (!AddSize(MeasureTombstones(server, range, max_keys), &total)) return std::nullopt;
  return total;
}

std::optional<RangeSize> MeasureRead(server::Server& server,
                                     const etcdserverpb::TxnRequest& request, int64_t max_keys) {
  RangeSize total;
  for (const Compare& compare : request.compare()) {
    const auto size = MeasureCompare(server, compare, max_keys - total.keys_visited);
    if (!AddSize(size, &total)) return std::nullopt;
  }
  RangeSize larger;
  for (const auto* ops : {&request.success(), &request.failure()}) {
    const auto branch = MeasureBranch(server, *ops, max_keys - total.keys_visited);
    if (!branch) return std::nullopt;
    total.keys_visited += branch->keys_visited;
    larger.rows = std::max(larger.rows, branch->rows);
    larger.bytes = std::max(larger.bytes, branch->bytes);
  }
  AddSize(larger, &total);
  return total;
}

}  // namespace kvorum::api
