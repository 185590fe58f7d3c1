#pragma once
// Checks a client's write against --prefix-quota before it is proposed.

#include <grpcpp/support/status.h>

#include <string>

#include "api/async/event_loop.h"
#include "api/async/task.h"
#include "server/server.h"

namespace kvorum::prefix_quota {

// Returns false if `request` may be proposed without CheckPrefixQuotas.
bool MayExceedPrefixQuota(server::Server& server, const etcdserverpb::InternalRaftRequest& request);

// Returns kOk if `request`, whose header names its user, may be proposed. Sets `*detail` if it
// returns kPrefixQuota. May resume on any thread. REQUIRES: MayExceedPrefixQuota returned true.
api::Task<server::Error> CheckPrefixQuotas(server::Server& server, api::EventLoop& loop,
                                           TimePoint deadline,
                                           const etcdserverpb::InternalRaftRequest& request,
                                           std::string* detail);

// Returns the status of a write that failed with kPrefixQuota.
grpc::Status PrefixQuotaStatus(const std::string& detail);

}  // namespace kvorum::prefix_quota
