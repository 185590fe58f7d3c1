#pragma once
// Predicts from the index how many rows and bytes a request reads, without reading any row.
//
// Each function returns nullopt if the read visits more than `max_keys` keys of the index.

#include <cstdint>
#include <optional>

#include "mvcc/mvcc.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::api {

// An event loop may measure this many keys, which takes some tens of microseconds.
inline constexpr int64_t kInlineMeasureKeys = 1000;

// A sorted or filtered range reads all of its rows, whatever its limit is.
std::optional<mvcc::RangeSize> MeasureRead(server::Server& server,
                                           const etcdserverpb::RangeRequest& request,
                                           int64_t max_keys);

// For a write, the rows that the response can contain are counted. Under a memory limit, so are the
// tombstones of a range deletion, which every member must hold at once.
std::optional<mvcc::RangeSize> MeasureRead(server::Server& server,
                                           const etcdserverpb::PutRequest& request,
                                           int64_t max_keys);
std::optional<mvcc::RangeSize> MeasureRead(server::Server& server,
                                           const etcdserverpb::DeleteRangeRequest& request,
                                           int64_t max_keys);

// Counts the rows that the compares read, and the larger branch.
std::optional<mvcc::RangeSize> MeasureRead(server::Server& server,
                                           const etcdserverpb::TxnRequest& request,
                                           int64_t max_keys);

}  // namespace kvorum::api
