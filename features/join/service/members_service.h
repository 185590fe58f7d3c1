#pragma once
// MembersService implements kvorumpb.Members. It authorizes a drain, and passes it to Service.

#include "api/rpc/service.h"

namespace kvorum::join {

class Service;

class MembersService final : public api::Service {
 public:
  // `service` must outlive this object.
  MembersService(const api::ServiceContext& context, join::Service* service);

 private:
  api::Task<api::Reply> Drain(api::UnaryCall& call);

  join::Service& service_;
};

}  // namespace kvorum::join
