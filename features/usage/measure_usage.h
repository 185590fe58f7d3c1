#pragma once
// Measures the keys under a prefix.

#include <functional>
#include <vector>

#include "features/prefix_quota/options.h"
#include "mvcc/store/store.h"
#include "proto/usage.pb.h"
#include "server/errors.h"

namespace kvorum::usage {

// Scans the index, so call it only on the read pool. It polls `interrupted`, and stops with
// its first error. REQUIRES: `request` is normalized (mvcc/usage/usage_report.h), and `store`
// counts the prefixes of `quotas`.
server::Error MeasureStoreUsage(const mvcc::Store& store, const prefix_quota::Quotas& quotas,
                                const kvorumpb::UsageRequest& request,
                                const std::function<server::Error()>& interrupted,
                                kvorumpb::UsageResponse* response);

}  // namespace kvorum::usage
