#pragma once
// WatchService implements etcdserverpb.Watch, where one stream carries any number of watches. A
// reader passes the client's requests to the watch stage, and a writer sends the stage's responses
// in order (watch_queue.h). While authentication is enabled, a watch requires read permission for
// its range. Unlike in etcd, it is cancelled when that permission is revoked.
//
// A client that half-closes the stream keeps its watches until it disconnects. Follows etcd
// server/etcdserver/api/v3rpc/watch.go.

#include "api/rpc/service.h"

namespace kvorum::api {

class WatchService final : public Service {
 public:
  explicit WatchService(const ServiceContext& context);

 private:
  Task<grpc::Status> Watch(StreamCall& call);
};

}  // namespace kvorum::api
