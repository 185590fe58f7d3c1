#pragma once
// etcdserverpb.KV: Range, RangeStream, Put, DeleteRange, Txn, Compact. Follows etcd
// server/etcdserver/api/v3rpc/key.go and the read paths of server/etcdserver/v3_server.go.

#include "api/rpc/service.h"
#include "api/services/range_calls.h"
#include "api/services/slow_read.h"
#include "api/tracing/call_trace.h"
#include "server/metrics.h"

namespace kvorum::api {

class KvService final : public Service {
 public:
  explicit KvService(const ServiceContext& context);

 private:
  Task<Reply> Range(UnaryCall& call);
  Task<grpc::Status> RangeStream(StreamCall& call);
  Task<Reply> Put(UnaryCall& call);
  Task<Reply> DeleteRange(UnaryCall& call);
  Task<Reply> Txn(UnaryCall& call);
  Task<Reply> Compact(UnaryCall& call);

  // Proposes a valid Put, DeleteRange or Txn.
  Task<Reply> Write(UnaryCall& call, RaftRequest request);
  Task<Reply> WriteWithLargeResponse(UnaryCall& call, RaftRequest request);
  // Waits for the read index unless `request`, a range or a read-only txn, is serializable. Then
  // sets `*user` and checks that user's permissions. The wait is traced as a child of `parent`.
  template <typename Call, typename Request>
  Task<server::Error> AdmitRead(Call& call, const Request& request, SpanId parent,
                                server::AuthInfo* user);
  Task<Reply> ReadOnlyTxn(UnaryCall& call, const etcdserverpb::TxnRequest& request);
  // Returns the elapsed time of a read and the threshold for the slow-read warning.
  ReadTime TimeOf(const server::RequestMeter& meter);

  RangeCalls ranges_;
};

}  // namespace kvorum::api
