#pragma once
// UsageService implements kvorumpb.Usage, which etcd does not have.
//
// One scan runs at a time, so that scans occupy at most one thread of the read pool. Users take
// turns, or hosts if authentication is disabled.

#include <string>

#include "api/async/keyed_lock.h"
#include "api/rpc/service.h"

namespace kvorum::usage {

class UsageService final : public api::Service {
 public:
  explicit UsageService(const api::ServiceContext& context);

 private:
  api::Task<api::Reply> Measure(api::UnaryCall& call);
  api::Task<server::Error> Authorize(api::UnaryCall& call, const kvorumpb::UsageRequest& request,
                                     server::AuthInfo* user);
  api::Task<server::Error> ScanInTurn(api::UnaryCall& call, const server::AuthInfo& user,
                                      const kvorumpb::UsageRequest& request,
                                      kvorumpb::UsageResponse* response);
  server::Error MayReadPrefix(const server::AuthInfo& user, const std::string& prefix) const;

  api::KeyedLock client_turns_;  // Admits one request of each client to `scan_turn_`.
  api::KeyedLock scan_turn_;
};

}  // namespace kvorum::usage
