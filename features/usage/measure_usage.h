#pragma once
// Implements Server::MeasureUsage on a store.

#include <functional>
#include <vector>

#include "mvcc/store/store.h"
#include "proto/usage.pb.h"
#include "server/config.h"
#include "server/errors.h"

namespace kvorum::usage {

// REQUIRES: `store` counts the prefixes of `quotas`.
server::Error MeasureStoreUsage(const mvcc::Store& store,
                                const std::vector<server::PrefixQuota>& quotas,
                                const kvorumpb::UsageRequest& request,
                                const std::function<server::Error()>& interrupted,
                                kvorumpb::UsageResponse* response);

}  // namespace kvorum::usage
