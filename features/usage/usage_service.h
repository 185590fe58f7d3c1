#pragma once
// UsageService implements kvorumpb.Usage, which etcd does not have.
//
// One scan runs at a time, so that scans occupy at most one thread of the read pool. Users take
// turns, or hosts if authentication is disabled.

#include <string>

#include "api/async/keyed_lock.h"
#include "api/rpc/service.h"

namespace kvorum::api {

class UsageService final : public Service {
 public:
  explicit UsageService(const ServiceContext& context);

 private:
  Task<Reply> Measure(UnaryCall& call);
  Task<server::Error> Authorize(UnaryCall& call, const kvorumpb::UsageRequest& request,
                                server::AuthInfo* user);
  Task<server::Error> ScanInTurn(UnaryCall& call, const server::AuthInfo& user,
                                 const kvorumpb::UsageRequest& request,
                                 kvorumpb::UsageResponse* response);
  server::Error MayReadPrefix(const server::AuthInfo& user, const std::string& prefix) const;

  KeyedLock client_turns_;  // Admits one request of each client to `scan_turn_`.
  KeyedLock scan_turn_;
};

}  // namespace kvorum::api
