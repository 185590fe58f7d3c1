#pragma once
// The checks that every RPC passes before its handler, and the header of every response.
//
// The checks run in etcd's order: cluster version capability, learner restriction, client API
// version, and leader requirement (metadata "hasleader: true"). Authentication is separate
// (authenticator.h). Thread-safe. Follows etcd server/etcdserver/api/v3rpc/interceptor.go,
// header.go.

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "api/rpc/call_metrics.h"
#include "api/rpc/rpc_observer.h"
#include "api/rpc/write_check.h"
#include "api/transport/call_context.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::api {

// How a learner treats a method.
enum class OnLearner {
  kRefused,
  kServed,
  kHandlerDecides,  // For Range, which a learner serves only if it is serializable.
};

class Interceptors {
 public:
  // `server` must outlive this.
  explicit Interceptors(server::Server* server);

  // Returns kOk if the RPC may proceed. Also counts it by client version, unless an earlier check
  // fails.
  server::Error Check(const CallContext& context, CallKind kind, OnLearner on_learner);

  // Sets the cluster ID, member ID and applied term, and the store's revision unless one is set.
  void FillHeader(etcdserverpb::ResponseHeader* header) const;
  // For responses without a revision: Cluster RPCs and watches cancelled by compaction.
  void FillHeaderWithoutRevision(etcdserverpb::ResponseHeader* header) const;

  // These must precede the first RPC; see Registry.
  void Add(std::unique_ptr<RpcObserver> observer) { observers_.push_back(std::move(observer)); }
  void Add(std::unique_ptr<WriteCheck> check) { write_checks_.push_back(std::move(check)); }
  RpcObservers observers() const { return observers_; }
  const std::vector<std::unique_ptr<WriteCheck>>& write_checks() const { return write_checks_; }

 private:
  bool Capable();

  server::Server* const server_;
  const bool traces_headers_;
  // Cached, because the cluster version is never unset once it is decided.
  std::atomic<bool> capable_{false};
  std::vector<std::unique_ptr<RpcObserver>> observers_;
  std::vector<std::unique_ptr<WriteCheck>> write_checks_;
};

// Returns true if the client requests that the RPC fail while there is no leader.
bool RequiresLeader(const CallContext& context);
// Returns true if the RPC comes from grpc-go, the library of clientv3.
bool IsGoClient(const CallContext& context);

}  // namespace kvorum::api
