#pragma once
// Range and RangeStream: the ways a list takes from the store to the client.
//
// A short one that memory answers is encoded on the spot. A long one goes to the read pool and is
// read in pieces (list_reader.h), each of which is turned into bytes of the answer before the next
// is read. Range then sends them as one message. RangeStream sends each piece for itself and reads
// the next while the client takes it: two are held at most.
//
// Follows etcd server/etcdserver/v3_server.go (Range, RangeStream).

#include <optional>

#include "api/grpc/admission.h"
#include "api/grpc/call.h"
#include "api/grpc/interceptors.h"
#include "api/grpc/list_reader.h"
#include "api/grpc/splice.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::api {

// Refuses requests that such a stream cannot serve: Unimplemented, in the original's words.
grpc::Status CheckRangeStream(const etcdserverpb::RangeRequest& request);

// How many rows the next message of a RangeStream may have, after one of `rows` and `bytes`. Counts
// double until a message has about `target_bytes`.
int64_t NextChunkRows(int64_t rows, size_t bytes, size_t target_bytes);

class RangeCalls {
 public:
  // All must outlive this.
  RangeCalls(server::Server* server, const Interceptors* interceptors, AdmissionBudgets* budgets)
      : server_(*server), interceptors_(*interceptors), budgets_(*budgets) {}

  // Both require a valid request whose read index has been waited for. Both wait for memory as
  // admission.h describes.
  Task<Reply> Range(UnaryCall& call, const etcdserverpb::RangeRequest& request);
  // A negative limit is none, and sort_target is of no meaning without an order.
  Task<grpc::Status> RangeStream(StreamCall& call, etcdserverpb::RangeRequest request);

 private:
  class ChunkReader;

  Reply EncodeResult(server::RangeResult result, ResponseBudget::Reservation* reservation) const;
  Task<Reply> RangeOnPool(UnaryCall& call, const etcdserverpb::RangeRequest& request,
                          ListReader::Form form);
  Task<std::optional<Reply>> EncodeCachedRows(UnaryCall& call, server::RangeResult* result);
  void FillHeader(etcdserverpb::RangeResponse* response) const;
  etcdserverpb::RangeResponse RestOf(const ListReader& list) const;

  server::Server& server_;
  const Interceptors& interceptors_;
  AdmissionBudgets& budgets_;
};

}  // namespace kvorum::api
