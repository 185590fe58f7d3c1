#pragma once
// RangeCalls executes Range and RangeStream and encodes their responses.
//
// A small cached result is encoded inline. A large one is read in chunks on the read pool
// (range_reader.h), and each chunk is encoded as soon as it is read. Range sends all chunks as
// one message. RangeStream sends each chunk as a message and reads the next one meanwhile, so it
// holds at most two.
//
// Follows etcd server/etcdserver/v3_server.go (Range, RangeStream).

#include <functional>
#include <optional>

#include "api/rpc/admission.h"
#include "api/rpc/call.h"
#include "api/rpc/interceptors.h"
#include "api/wire/splice.h"
#include "proto/rpc.pb.h"
#include "server/calls/range_reader.h"
#include "server/server.h"

namespace kvorum::api {

// Returns Unimplemented, with etcd's text, for options that RangeStream does not support.
grpc::Status CheckRangeStream(const etcdserverpb::RangeRequest& request);

// Returns the record limit of the next RangeStream message, given the previous limit `rows` and
// size `bytes`. The limit doubles or halves until a message has about `target_bytes`.
int64_t NextChunkRows(int64_t rows, size_t bytes, size_t target_bytes);

class RangeCalls {
 public:
  // All arguments must outlive this object.
  RangeCalls(server::Server* server, const Interceptors* interceptors, AdmissionBudgets* budgets)
      : server_(*server), interceptors_(*interceptors), budgets_(*budgets) {}

  // Both require a valid request whose read index has been waited for. Both wait for memory as
  // admission.h describes.
  Task<Reply> Range(UnaryCall& call, const etcdserverpb::RangeRequest& request);
  // A negative limit means unlimited, and sort_target has no effect without a sort order.
  // `recheck` runs before each message is sent, and an error from it fails the stream.
  Task<grpc::Status> RangeStream(StreamCall& call, etcdserverpb::RangeRequest request,
                                 const std::function<server::Error()>& recheck);

 private:
  class ChunkReader;

  Reply EncodeResult(server::RangeResult result, ResponseBudget::Reservation* reservation) const;
  Task<Reply> RangeOnPool(UnaryCall& call, const etcdserverpb::RangeRequest& request,
                          server::RangeReader::Form form);
  Task<std::optional<Reply>> EncodeCachedRows(UnaryCall& call, server::RangeResult* result);
  void FillHeader(etcdserverpb::RangeResponse* response) const;
  etcdserverpb::RangeResponse RestOf(const server::RangeReader& list) const;

  server::Server& server_;
  const Interceptors& interceptors_;
  AdmissionBudgets& budgets_;
};

}  // namespace kvorum::api
