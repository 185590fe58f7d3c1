#pragma once
// Converts v2 API requests, with which etcd up to 3.5 publishes member attributes and the cluster
// version.
//
// They are applied as in etcd 3.6 (release-3.6 server/etcdserver/apply_v2.go). etcd 3.7 drops them
// and relies on what newer members publish, but a 3.5 member publishes nothing else. Both releases
// exit on a request for a v2 key. kvorum drops such a request, and reports it (older_entries.h).

#include <optional>
#include <string_view>

#include "proto/raft_internal.pb.h"
#include "server/membership/v2_request.h"

namespace kvorum::server {

// Returns the v3 equivalent of `v2`. A write without an equivalent is logged and becomes a no-op.
etcdserverpb::InternalRaftRequest ConvertV2Request(const V2Request& v2);
// Converts the v2 request in the entry `data`. Returns nullopt if it has none.
std::optional<etcdserverpb::InternalRaftRequest> ParseLegacyRequest(std::string_view data);

// Returns true for the v2 requests that a member of etcd 3.5 needs although it has no v2 clients:
// its attributes, the cluster version, and the quorum read of its health check.
bool IsV2RequestWithoutData(std::string_view data);

}  // namespace kvorum::server
