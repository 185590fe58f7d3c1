#pragma once
// Decodes v2 API requests, which etcd up to 3.5 used to publish member attributes and the cluster
// version. A member that joins such a cluster encounters them if the Raft log is short enough to be
// replicated from the start.
//
// They are applied as in etcd 3.6 (release-3.6 server/etcdserver/apply_v2.go). etcd 3.7 drops them
// and relies on what newer members publish, but a 3.5 member publishes nothing else. Both releases
// exit on a request for a v2 key. kvorum drops such a request, because no v3 key depends on it.

#include <optional>
#include <string_view>

#include "proto/raft_internal.pb.h"

namespace kvorum::server {

// Converts the v2 request in `data` to its v3 equivalent. A request without an equivalent is logged
// and converted to a no-op. Returns nullopt if `data` is not a v2 request.
std::optional<etcdserverpb::InternalRaftRequest> ParseLegacyRequest(std::string_view data);

}  // namespace kvorum::server
