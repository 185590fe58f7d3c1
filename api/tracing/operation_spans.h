#pragma once
// Spans for operations, with etcd's names and attributes, and for the stages of a write. They
// contain keys but no values. All functions accept a null trace.
//
// Follows etcd server/etcdserver/v3_server.go, tracing.go, api/v3rpc/watch.go.

#include <deque>
#include <map>
#include <memory>

#include "api/tracing/call_trace.h"
#include "mvcc/watch/watchable_store.h"
#include "proto/raft_internal.pb.h"
#include "proto/rpc.pb.h"
#include "server/write_times.h"

namespace kvorum::api {

OpenSpan OpenRange(CallTrace* trace, const etcdserverpb::RangeRequest& request);
OpenSpan OpenRangeStream(CallTrace* trace, const etcdserverpb::RangeRequest& request);
OpenSpan OpenTxn(CallTrace* trace, const etcdserverpb::TxnRequest& request, bool read_only);
OpenSpan OpenLeaseRenewal(CallTrace* trace, int64_t lease);

// Traces a write from its proposal to its result.
class WriteSpan {
 public:
  // Returns null if `trace` is null.
  static std::unique_ptr<WriteSpan> Open(CallTrace* trace,
                                         const etcdserverpb::InternalRaftRequest& request);
  WriteSpan(CallTrace* trace, const etcdserverpb::InternalRaftRequest& request);
  ~WriteSpan();

  server::WriteTimes times;  // Filled in through the ProposalWaiter.

 private:
  CallTrace* const trace_;
  const OpenSpan span_;  // Empty for operations that etcd does not trace.
};

// One span per watch of a stream, from its creation to its end. Used on the stream's thread.
class WatchSpans {
 public:
  explicit WatchSpans(CallTrace* trace) : trace_(trace) {}

  void OnCreate(const etcdserverpb::WatchCreateRequest& request);
  // Responses to create requests arrive in request order.
  void OnResponse(const mvcc::WatchResponse& response);

 private:
  CallTrace* const trace_;
  std::deque<OpenSpan> unanswered_;
  std::map<int64_t, OpenSpan> watches_;
};

}  // namespace kvorum::api
