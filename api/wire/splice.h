#pragma once
// Builds responses by splicing together encoded data. Range records and watch events are already
// canonical serialized KeyValues, so they are copied once into the response and never decoded.
//
// The result is byte-identical to protobuf's serialization of the same message.

#include <cstddef>
#include <span>
#include <vector>

#include "api/wire/byte_buffer.h"
#include "api/wire/response_budget.h"
#include "mvcc/watch/watchable_store.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {

// Returns the encoded size of `rows` in a RangeResponse.
size_t RowBytes(std::span<const mvcc::Row> rows);

// Encodes an etcdserverpb.RangeResponse into one slice. `rest` holds all fields except the records.
ByteBuffer EncodeRangeResponse(const etcdserverpb::RangeResponse& rest,
                               std::span<const mvcc::Row> rows);

class RangeEnds;

// RangeEncoder and EncodeWatchResponse refer to rows of at least this size instead of copying them.
using mvcc::kSharedRowBytes;
static_assert(kSharedRowBytes >= Slice::kLargeBytes, "the transport copies smaller slices");

// Encodes a RangeResponse of any size incrementally, into bounded slices that are freed as they are
// sent. Records are never held twice: each is released once it is copied, and large ones are shared
// instead of copied. Not thread-safe.
class RangeEncoder {
 public:
  // `reservation` must be granted, and must outlive this.
  explicit RangeEncoder(ResponseBudget::Reservation* reservation) : reservation_(*reservation) {}

  void Add(std::vector<mvcc::Row> rows);
  // Returns the encoded size of the records added so far.
  size_t row_bytes() const { return row_bytes_; }

  // Return the complete message, with the fields of `rest` around the records, either as a
  // RangeResponse or wrapped in a RangeStreamResponse. The encoder cannot be used afterwards.
  ByteBuffer RangeResponse(const etcdserverpb::RangeResponse& rest);
  ByteBuffer RangeStreamResponse(const etcdserverpb::RangeResponse& rest);

 private:
  class Writer;

  ByteBuffer Assemble(std::string head, const RangeEnds& ends);

  ResponseBudget::Reservation& reservation_;
  std::vector<Slice> slices_;
  size_t row_bytes_ = 0;
};

// Encodes an etcdserverpb.WatchResponse. If the watch allows fragments and the message reaches
// `fragment_bytes`, splits it into messages below that size, unless a single event is larger. All
// but the last then have fragment = true. A message of 2 GiB or more is ByteBuffer::Oversized.
std::vector<ByteBuffer> EncodeWatchResponse(const etcdserverpb::ResponseHeader& header,
                                            const mvcc::WatchResponse& response,
                                            size_t fragment_bytes);

// Encodes a SnapshotResponse without copying `blob`, which must not be empty.
ByteBuffer EncodeSnapshotResponse(uint64_t remaining_bytes, Slice blob, const std::string& version);

}  // namespace kvorum::api
