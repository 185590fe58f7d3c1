#pragma once
// UsageService implements kvorumpb.Usage, which etcd does not have.
//
// One scan runs at a time, so that scans occupy at most one thread of the read pool. Users take
// turns, or hosts if authentication is disabled.

#include <string>

#include "api/async/keyed_lock.h"
#include "api/rpc/service.h"
#include "features/prefix_quota/options.h"
#include "proto/usage.pb.h"
#include "server/state/store_slot.h"

namespace kvorum::usage {

class UsageService final : public api::Service {
 public:
  // `store` and `quotas` must outlive this object.
  UsageService(const api::ServiceContext& context, const server::StoreSlot& store,
               const prefix_quota::Options& quotas);

 private:
  api::Task<api::Reply> Measure(api::UnaryCall& call);
  api::Task<server::Error> Authorize(api::UnaryCall& call, const kvorumpb::UsageRequest& request,
                                     server::AuthInfo* user);
  api::Task<server::Error> ScanInTurn(api::UnaryCall& call, const server::AuthInfo& user,
                                      const kvorumpb::UsageRequest& request,
                                      kvorumpb::UsageResponse* response);
  server::Error MayReadPrefix(const api::UnaryCall& call, server::AuthInfo* user,
                              const std::string& prefix) const;

  const server::StoreSlot& store_;
  const prefix_quota::Options& quotas_;
  api::KeyedLock client_turns_;  // Admits one request of each client to `scan_turn_`.
  api::KeyedLock scan_turn_;
};

}  // namespace kvorum::usage
