#pragma once
// Answers put together from encoded pieces: a list's rows and a watch's events are KeyValues
// already in their canonical bytes, copied once into the answer and never decoded.
//
// The bytes equal what protobuf would have written for the same message.

#include <cstddef>
#include <span>
#include <vector>

#include "api/grpc/byte_buffer.h"
#include "api/grpc/response_budget.h"
#include "mvcc/watch/watchable_store.h"
#include "proto/rpc.pb.h"

namespace kvorum::api {

// Bytes that the rows of a RangeResponse take in it.
size_t RowBytes(std::span<const mvcc::Row> rows);

// etcdserverpb.RangeResponse, in one slice. `rest`: the message without its rows.
ByteBuffer EncodeRangeResponse(const etcdserverpb::RangeResponse& rest,
                               std::span<const mvcc::Row> rows);

class RangeEnds;

// RangeEncoder refers to rows of at least this size instead of copying them.
inline constexpr size_t kSharedRowBytes = 16 << 10;

// A RangeResponse of any size that grows row by row, in slices of bounded size that are freed one
// by one as they are sent. At no time are rows held twice: they are taken one by one, and large
// ones are shown where they are. One thread at a time.
class RangeEncoder {
 public:
  // `reservation` must be granted, and must outlive this.
  explicit RangeEncoder(ResponseBudget::Reservation* reservation) : reservation_(*reservation) {}

  void Add(std::vector<mvcc::Row> rows);
  // Of the rows so far.
  size_t row_bytes() const { return row_bytes_; }

  // The whole, with the fields of `rest` around the rows; as the message itself, or inside a
  // RangeStreamResponse. Ends the encoder's use.
  ByteBuffer RangeResponse(const etcdserverpb::RangeResponse& rest);
  ByteBuffer RangeStreamResponse(const etcdserverpb::RangeResponse& rest);

 private:
  class Writer;

  ByteBuffer Assemble(std::string head, const RangeEnds& ends);

  ResponseBudget::Reservation& reservation_;
  std::vector<Slice> slices_;
  size_t row_bytes_ = 0;
};

// etcdserverpb.WatchResponse, in one message; or, if the watch allows fragments and the whole is
// not smaller than `fragment_bytes`, in several, each below that unless a single event is larger.
// All but the last then say fragment = true. A message of 2 GiB or more is ByteBuffer::Oversized.
std::vector<ByteBuffer> EncodeWatchResponse(const etcdserverpb::ResponseHeader& header,
                                            const mvcc::WatchResponse& response,
                                            size_t fragment_bytes);

// `blob`, which is not empty, is not copied.
ByteBuffer EncodeSnapshotResponse(uint64_t remaining_bytes, Slice blob, const std::string& version);

}  // namespace kvorum::api
